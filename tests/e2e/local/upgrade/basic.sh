#!/usr/bin/env bash
# Runs the upgrades of both etcd guides on plain processes. Quorate creates the cluster, data is written, and the
# cluster is upgraded under writing clients, which lose nothing.
. "$(dirname "$0")/../../../prelude.sh"

from_3_1_to_3_2() {
  use_process_spec v31
  apply 3.1.20
  put_data_v3
  put_data_v2 "$(endpoint m1)"
  local v2 v3
  v2=$(data_v2 "$(endpoint m2)") v3=$(data_v3)
  start_writer v31_v3 "$(endpoints)" --api v3
  start_writer v31_v2 "$(endpoints)" --api v2
  apply 3.2.32
  stop_writer v31_v3
  stop_writer v31_v2
  assert_eq "$(data_v2 "$(endpoint m2)")" "$v2" "v2 data"
  assert_eq "$(data_v3)" "$v3" "v3 data"
  upgraded 3.2.32 3.1.20
  assert_contains "$APPLIED" "test restore"
}

from_2_1_to_2_2() {
  use_process_spec v21
  apply 2.1.1
  put_data_v2 "$(endpoint m1)"
  local v2
  v2=$(data_v2 "$(endpoint m2)")
  # 2.2 names in-order keys differently, and so does the restored backup.
  curl -fsS -m 5 -o /dev/null -X POST -d value=job "$(endpoint m1)/v2/keys/queue"
  start_writer v21 "$(endpoints)"
  apply 2.2.5
  stop_writer v21
  assert_contains "$(curl -fsS -m 5 "$(endpoint m2)/v2/keys/queue")" '"/queue/0000000000'
  curl -fsS -m 5 -o /dev/null -X DELETE "$(endpoint m1)/v2/keys/queue?recursive=true"
  assert_eq "$(data_v2 "$(endpoint m2)")" "$v2" "v2 data"
  upgraded 2.2.5 2.1.1
}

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

"$TESTS/fixtures/release-dir" "$RELEASES" 2.1.1 2.2.5 3.1.20 3.2.32
log "2.1.1 -> 2.2.5"
from_2_1_to_2_2
rest_only_in_full_suite
log "3.1.20 -> 3.2.32"
from_3_1_to_3_2
