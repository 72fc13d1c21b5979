#!/usr/bin/env bash
# Times each command that works on a running cluster, once, on three lab hosts.
#
#   tests/bench/commands.sh [MEGABYTES [kubernetes|large|small]]
#
# With 0 megabytes, the database is empty. ROUND_TRIP=100 puts that many milliseconds between the hosts and the tool. ONLY is a
# pattern for the names of the rows. Needs root for the lab.
QUORATE_PROFILE=${QUORATE_PROFILE:-release}
. "$(dirname "$0")/../prelude.sh"
use_support containers
. "$TESTS/bench/lib.sh"
. "$TESTS/bench/data.sh"

large_lab "${1:-0}" "${2:-kubernetes}"
lab_etcdctl put /app/key value >/dev/null
[[ -z ${ROUND_TRIP:-} ]] || "$TESTS/lab/distance" "$ROUND_TRIP"

# row NAME CMD...: prints the seconds of a command. Status 2 reports findings.
row() {
  local begin=$EPOCHREALTIME status=0
  [[ $1 =~ ${ONLY:-.} ]] || return 0
  "${IN_NET[@]}" "${@:2}" >"$WORK/output" 2>&1 </dev/null || status=$?
  [[ $status == [02] ]] || fail "$1: $(tail -n 20 "$WORK/output")"
  printf '%-24s %7.1f s\n' "$1" "$(seconds_since "$begin")"
}
timed() { row "$1" "$QUORATE" -chdir="$SPEC" "${@:2}"; }

row "an SSH login" ssh -F "$LAB_DIR/ssh_config" h1 true
row "etcdctl snapshot save" "$("$TESTS/fixtures/get" 3.5.37)/etcdctl" --endpoints "${ENDPOINTS%%,*}" snapshot save "$WORK/saved.db"
rm -f "$WORK/saved.db"
timed validate validate
timed status status
timed plan plan
timed "drift, comparing" drift
timed drift drift
timed doctor doctor
timed backup backup
timed "backup list" backup list
timed "backup verify" backup verify latest
timed runs runs
timed "restore -prefix" restore -auto-approve -prefix=/app/ latest
timed defrag defrag -auto-approve
timed restart restart -auto-approve
timed replace apply -auto-approve -replace=h2
timed restore restore -auto-approve latest
