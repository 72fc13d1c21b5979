#!/usr/bin/env bash
# Compares how long clients cannot write during `quorate restore` and during the script in tests/baseline, on three lab hosts.
#
#   tests/bench/restore-downtime.sh [RUNS [MEGABYTES [kubernetes|large|small]]]
#
# A client watches through each member, and one writes through all of them. Each row has the longest time
# without an acknowledged write in ms, and the seconds of the whole command. Needs root for the lab.
QUORATE_PROFILE=${QUORATE_PROFILE:-release}
. "$(dirname "$0")/../prelude.sh"
use_support containers
. "$TESTS/bench/lib.sh"
. "$TESTS/bench/data.sh"

runs=${1:-3}
large_lab "${2:-200}" "${3:-kubernetes}"
etcdctl=$("$TESTS/fixtures/get" 3.5.37)/etcdctl

by_script() {
  local begin=$EPOCHREALTIME
  "${IN_NET[@]}" "$TESTS/baseline/restore.sh" "$WORK/large.db"
  TOOK=$(seconds_since "$begin")
}
by_quorate() { timed_quorate restore -auto-approve -accept=data-of-another-cluster "$WORK/large.db"; }

measure() {
  local watchers=() endpoint host
  for endpoint in ${ENDPOINTS//,/ }; do
    "${IN_NET[@]}" "$etcdctl" --endpoints "$endpoint" watch --prefix /leader/ >/dev/null 2>&1 &
    watchers+=($!)
  done
  start_writer "$1" "$ENDPOINTS" --api v3 --interval-ms 20
  sync && sleep 2
  "by_$1"
  sleep 2
  # The restore has discarded the earlier writes.
  stop_writer "$1" 1 >/dev/null
  kill "${watchers[@]}" 2>/dev/null || true
  for host in h1 h2 h3; do on_host "$host" "rm -rf $DATA.old $DATA.quorate-replaced-*"; done
  echo "$1 $(json "$WORK/$1/verdict" .longest_stall_ms) $TOOK" | tee -a "$WORK/rows"
}

for ((round = 1; round <= runs; round++)); do
  measure script
  measure quorate
done
echo "downtime: script $(median script 2) ms, quorate $(median quorate 2) ms, ratio $(ratio quorate script 2)"
echo "whole command: script $(median script 3) s, quorate $(median quorate 3) s, ratio $(ratio quorate script 3)"
