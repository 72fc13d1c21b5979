#!/usr/bin/env bash
# Quorate creates a cluster of plain processes, and upgrades it under writing clients, which lose nothing. The arguments are
# the two versions, and the APIs that have data.
# suite: default 3.5.37 3.6.18 v3
# suite: full 3.6.18 3.7.5 v3
# suite: full 3.1.20 3.2.32 v3 v2
# suite: full 2.1.1 2.2.5 v2
. "$(dirname "$0")/../../../prelude.sh"

# upgraded TO FROM: checks that every member runs TO and that the initial leader went last. There must be a backup, and
# a rollback point and the old binary for each member.
upgraded() {
  local member version order leader
  for member in m1 m2 m3; do
    version=$(curl -fsS -m 2 "$(endpoint "$member")/version")
    assert_eq "$(text_field etcdserver <<<"$version")" "$1" "version of $member"
    assert_eq "$(text_field etcdcluster <<<"$version" | cut -d. -f1-2)" "${1%.*}" "cluster version at $member"
    assert_file "$(echo "$SPEC/members/$member"/data.quorate-*-v"$2")/member"
  done
  assert_eq "$("$SPEC/members/.quorate/$2/etcd" --version | sed -n 1p)" "etcd Version: $2" "the old binary"
  leader=$(jq -r 'select(.entry == "ready-for" and .leader) | .leader' "$(journal)" | sed -n 1p)
  order=$(jq -r 'select(.entry == "intent" and .effect.operation.type == "stop") | .effect.member' "$(journal)" | xargs)
  assert_eq "$(wc -w <<<"$order")" 3 "members stopped"
  assert_eq "${order##* }" "$leader" "the last member in $order"
  assert_eq "$(find "$SPEC/.quorate/backups" -name manifest.json | wc -l)" 1 backups
  assert_no_output "files left in scratch" find "$SPEC/.quorate/scratch" -mindepth 1
}

from=$1 to=$2 apis=("${@:3}")
data() {
  case $1 in
    v2) data_v2 "$(endpoint m2)" ;;
    v3) data_v3 ;;
  esac
}

"$TESTS/fixtures/release-dir" "$RELEASES" "$from" "$to"
use_process_spec upgrade
apply "$from"
declare -A before
for api in "${apis[@]}"; do
  "put_data_$api" "$(endpoint m1)"
  before[$api]=$(data "$api")
  start_writer "$api" "$(endpoints)" --api "$api"
done
# 2.2 names in-order keys differently, and so does the restored backup.
[[ $to != 2.2.* ]] || curl -fsS -m 5 -o /dev/null -X POST -d value=job "$(endpoint m1)/v2/keys/queue"

apply "$to"
for api in "${apis[@]}"; do
  stop_writer "$api"
  assert_output "${before[$api]}" "the $api data" data "$api"
done
[[ $to != 2.2.* ]] || assert_contains "$(curl -fsS -m 5 "$(endpoint m2)/v2/keys/queue")" '"/queue/0000000000'
upgraded "$to" "$from"
