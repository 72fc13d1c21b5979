#!/usr/bin/env bash
# Compares quorate with a hand-written etcdctl script at replacing a stopped follower on three lab hosts.
#
#   tests/bench/replace-member.sh [RUNS [MEGABYTES [large|small|kubernetes]]]
#
# The two take turns on one cluster under a writing client. Soak is off, and the rest is the default. Prints each run, then the
# medians. Needs root for the lab.
QUORATE_PROFILE=${QUORATE_PROFILE:-release}
. "$(dirname "$0")/../prelude.sh"
use_support containers
. "$TESTS/bench/lib.sh"
. "$TESTS/bench/data.sh"

runs=${1:-3}
large_lab "${2:-1000}" "${3:-large}"

by_script() {
  local begin=$EPOCHREALTIME
  "${IN_NET[@]}" "$TESTS/baseline/replace-member.sh" "$1" "$2" "$WORK/script-backup"
  TOOK=$(seconds_since "$begin")
}
by_quorate() { timed_quorate apply -auto-approve "-replace=$1"; }

measure() {
  local status leader follower
  status=$(lab_etcdctl endpoint status -w json)
  leader=h$(jq -r '.[] | select(.Status.leader == .Status.header.member_id) | .Endpoint[-6:-5]' <<<"$status")
  follower=h$(jq -r 'map(select(.Status.leader != .Status.header.member_id))[-1].Endpoint[-6:-5]' <<<"$status")
  on_host "$follower" "systemctl stop etcd && rm -rf $DATA.quorate-*"
  rm -rf "$WORK/script-backup" "$SPEC"/.quorate/backups/2*
  start_writer "$1" "$ENDPOINTS" --api v3 --interval-ms 5
  # etcd refuses a new member until the others have been connected for five seconds.
  sync && sleep 5
  "by_$1" "$follower" "$leader"
  stop_writer "$1" >/dev/null
  echo "$1 $TOOK $(waits_of "$1")" | tee -a "$WORK/rows"
}

for ((round = 1; round <= runs; round++)); do
  measure script
  measure quorate
done

echo
echo "replacement of a stopped follower, $runs runs, medians"
printf '%-10s %8s %22s %14s\n' "" time "longest stall (max)" "slowest write"
for kind in script quorate; do
  printf '%-10s %6.2f s %12.0f (%4.0f) ms %11.0f ms\n' "$kind" "$(median "$kind" 2)" "$(median "$kind" 3)" "$(largest "$kind" 3)" \
    "$(median "$kind" 4)"
done
echo "ratio quorate / script: $(ratio quorate script 2), stall $(ratio quorate script 3)"
