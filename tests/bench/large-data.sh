#!/usr/bin/env bash
# Upgrades a cluster with a large database from 3.1.20 to 3.2.32 under a writing client, using three plain processes on
# this machine.
#
#   tests/bench/large-data.sh [MEGABYTES]      default 1024, written as 1 MB values
#
# The size must not cause a failure: waits may be long, and are reported. Prints the duration of each effect. Needs
# about twelve times the data size in TMPDIR.
QUORATE_PROFILE=${QUORATE_PROFILE:-release}
. "$(dirname "$0")/../prelude.sh"

megabytes=${1:-1024}
. "$TESTS/bench/lib.sh"

fill() {
  local i
  head -c 750000 /dev/urandom | base64 -w0 >"$WORK/value"
  for ((i = 1; i <= megabytes; i++)); do etcdctl3 put "large/$i" <"$WORK/value" >/dev/null; done
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
use_process_spec large
apply 3.1.20
log "filling"
fill
echo "note: database of m1: $(($(stat -c %s "$SPEC/members/m1/data/member/snap/db") / 1048576)) MB"
start_writer large "$(endpoints)"
start_time=$EPOCHREALTIME
apply 3.2.32
echo "note: upgraded in $(awk -v a="$start_time" -v b="$EPOCHREALTIME" 'BEGIN { printf "%.1f", b - a }') s, including the final plan"
stop_writer large
jq -r 'select(.entry == "outcome" and .took_ms > 300) |
  "\(.took_ms) ms  \(.effect.effect) \(.effect.member // "") \(.effect.operation.type // "")"' "$(journal)"
jq -r 'select(.waited_ms? > 1000) | "\(.waited_ms) ms  wait of step \(.step) (\(.entry))"' "$(journal)"
