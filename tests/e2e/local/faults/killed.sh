#!/usr/bin/env bash
# Kills quorate with SIGKILL at random points of an upgrade, and once right after it stops a member. Another apply must
# finish with nothing lost. QUORATE_TEST_SEED chooses the points. Then tests a graceful stop: Ctrl-C while a
# member is down.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

RANDOM=${QUORATE_TEST_SEED:-1}
stopped_one=$(entry_of outcome stop)

# killed NUMBER [PATTERN]: sends SIGKILL as soon as NUMBER journal lines match. At a random point, the run may finish
# first and succeed.
killed() {
  local status=0
  in_background apply -auto-approve -var release=3.2.32
  journal_reaches "$RUN" "$@"
  kill -9 "$RUN" 2>/dev/null || true
  wait "$RUN" 2>/dev/null || status=$?
  [[ $status == 137 || ($status == 0 && $# == 1) ]] || fail "apply exited with $status: $(tail "$WORK/run")"
  echo "killed after: $(tail -n 1 "$(journal)" | cut -c1-200)"
}

interrupted() {
  local member
  in_background apply -auto-approve -var release=3.2.32
  journal_reaches "$RUN" 1 "$stopped_one"
  kill -INT "$RUN"
  run_ended 130
  member=$(jq -r 'select(.effect.operation.type == "stop") | .effect.member' "$(journal)" | sort -u)
  assert_contains "$(cat "$WORK/run")" "at a safe point"
  # At a safe point, the current member is up again, on either binary.
  wait_for 5 "$member responds" responds "$member"
  for member in m1 m2 m3; do responds "$member" >/dev/null || fail "$member does not respond"; done
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32

log "SIGKILL"
use_process_spec killed
apply 3.1.20
put_data_v3
start_writer killing "$(endpoints)"
killed 1 "$stopped_one"
# A resumed run has about sixty journal lines, minus those of members that are already done.
for moment in $((RANDOM % 45 + 2)) $((RANDOM % 28 + 2)) $((RANDOM % 20 + 2)); do
  log "killed at line $moment"
  killed "$moment"
done
# The last run may already have finished the upgrade.
run_expect 0 quorate apply -auto-approve -var release=3.2.32
assert_no_changes 3.2.32
stop_writer killing
data_v3 >/dev/null
assert_no_output "files left in scratch" find "$SPEC/.quorate/scratch" -mindepth 1
"$TESTS/cluster/stop" "$SPEC"

log "SIGINT"
use_process_spec interrupted
apply 3.1.20
start_writer interrupted "$(endpoints)"
interrupted
apply 3.2.32
stop_writer interrupted
