#!/usr/bin/env bash
# The approval prompt on a terminal: only 'yes' continues.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"

# The pseudo-terminal comes from Python, which only this test requires.

# apply_with_answer STATUS ANSWER [OPTION...]: runs apply on a terminal.
apply_with_answer() {
  local status=$1 answer=$2
  shift 2
  run_expect "$status" "$TESTS/tools/on-a-terminal" "$answer" "$QUORATE" -chdir="$SPEC" apply -var release=3.2.32 "$@"
  OUT=$(collapse_whitespace "$OUT")
  assert_contains "$OUT" "Only 'yes' will be accepted to approve."
}

# The host has at most the directory that held the lock.
# The record of the lock's last holder stays, by which a run that has lost its link learns of this one.
untouched() {
  assert_no_output "files left on the host" find "$SPEC" -path "$SPEC/members/*" ! -path "$SPEC/members/.quorate" ! -name members.last
}

runs() { find "$SPEC" -name journal.jsonl | wc -l; }

"$TESTS/fixtures/release-dir" "$RELEASES" 3.2.32
use_process_spec approval

log "anything but yes"
for answer in $'no\n' $'y\n' $'YES\n' $'\n' $'yes please\n' EOF; do
  apply_with_answer 1 "$answer"
  assert_contains "$OUT" "apply was not approved: nothing was changed"
  assert_output 0 "runs after the answer '$answer'" runs
  untouched
done

log "Ctrl-C at the prompt"
apply_with_answer 130 SIGINT
assert_contains "$OUT" "apply was interrupted before anything was changed"
assert_output 0 "runs after Ctrl-C" runs
untouched

log "yes"
apply_with_answer 0 $'yes\n'
assert_contains "$OUT" "is created at 3.2.32"
assert_eq "$(runs)" 1 "runs after yes"
assert_no_changes 3.2.32

log "no prompt when there are no changes"
run_expect 125 "$TESTS/tools/on-a-terminal" $'no\n' "$QUORATE" -chdir="$SPEC" apply -var release=3.2.32
assert_contains "$OUT" "No changes."

log "without a terminal"
run_expect 1 quorate apply -var release=3.2.32
assert_contains "$ERR" "standard input is not a terminal"
