#!/usr/bin/env bash
# Upgrades across several minor versions in one apply, under a writing client. Each rung gets its own backup and run.
# The upgrade is stopped after a rung by -until, and continued through a Ctrl-C.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

runs() { find "$SPEC/.quorate/runs" -name journal.jsonl | wc -l; }
backups() { find "$SPEC/.quorate/backups" -name manifest.json | wc -l; }
# runs_on N: succeeds once a run after the Nth has stopped a member.
runs_on() { [[ $(runs) -gt $1 ]] && grep -q '"type":"stop"' "$(journal)"; }

from_3_0_to_3_5() {
  use_process_spec v3 'soak = "0s"' 'via = { "3.4" = "3.4.23" }'
  apply 3.0.17
  put_data_v3
  local v3 before
  v3=$(data_v3)
  start_writer v3 "$(endpoints)" --api v3

  log "-until with a version that is not on the path"
  run_expect 1 quorate apply -auto-approve -var release=3.5.37 -until 3.6
  assert_contains "$ERR" "this plan has no rung to 3.6, only to 3.1, 3.2, 3.3, 3.4, 3.5"
  at_version 3.0.17

  log "until 3.2, pausing before each point of no return"
  local hold=(-auto-approve -var release=3.5.37 -until 3.2 -var hold_before=no-return)
  run_expect 0 quorate apply "${hold[@]}"
  assert_eq "$(running | wc -l)" 3 "running members"
  assert_no_match "rungs done" '^Done in ' "$WORK/OUT"
  run_expect 0 quorate apply "${hold[@]}"
  assert_eq "$(grep -c '^Done in ' "$WORK/OUT")" 1 "rungs done"
  assert_eq "$(jq -r 'select(.entry == "run-ended") | .ending.ending' "$(journal)")" held "the second rung"
  run_expect 0 quorate apply -auto-approve -json -var release=3.5.37 -until 3.2
  assert_eq "$(jq -r 'select(.type == "plan") | .plan.summary.to' "$WORK/OUT")" 3.2.32 "the planned version"
  at_version 3.2.32

  run_expect 0 quorate plan -detailed-exitcode -var release=3.5.37 -until 3.2
  assert_contains "$OUT" "No changes up to 3.2."
  run_expect 0 quorate apply -auto-approve -var release=3.5.37 -until 3.2

  log "a saved plan, and Ctrl-C in its second rung"
  run_expect 2 quorate plan -detailed-exitcode -out="$WORK/upgrade.plan" -var release=3.5.37
  assert_matches_schema "$WORK/upgrade.plan"
  assert_contains "$OUT" "3.2.32 -> 3.3.27 -> 3.4.23 -> 3.5.37"
  before=$(runs)
  quorate apply "$WORK/upgrade.plan" >"$WORK/upgrade.out" 2>&1 &
  local pid=$!
  wait_for 60 "the second rung stops a member" runs_on $((before + 1))
  run_expect 0 quorate runs -var release=3.5.37
  assert_contains "$OUT" "in progress"
  [[ $OUT != *"the controller died"* ]] || fail "the run of the second rung is reported as dead: $OUT"
  # $pid is the subshell that runs quorate, so take the controller's pid from the journal.
  kill -INT "$(jq -r 'select(.entry == "run-started") | .pid' "$(journal)")"
  local status=0
  wait "$pid" || status=$?
  assert_eq "$status" 130 "exit status"
  assert_contains "$(cat "$WORK/upgrade.out")" "3.3.27"

  log "the remaining rungs"
  apply 3.5.37
  stop_writer v3
  at_version 3.5.37
  run_expect 0 quorate report -var release=3.5.37
  grep -q 'href="../[^"]*/report.html">3.3.27 to 3.4.23' "$(find "$SPEC/.quorate/runs" -name report.html | sort | tail -n 1)" ||
    fail "the report of the last rung does not link to the previous one"
  assert_eq "$(data_v3)" "$v3" "v3 data"
  echo "note: $(runs) runs, $(backups) backups from 3.0.17 to 3.5.37"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.0.17 3.1.20 3.2.32 3.3.27 3.4.23 3.5.37
log "3.0.17 -> 3.5.37"
from_3_0_to_3_5
