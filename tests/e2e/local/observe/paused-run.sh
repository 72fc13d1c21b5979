#!/usr/bin/env bash
# `drift` reports a run that is in progress, also to another controller, and one that is paused between two versions.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"

# A controller with a separate state directory detects the run through the host locks.
sees_a_run() {
  "$QUORATE" -chdir="$WORK/elsewhere" drift -json -var release=3.6.18 >"$WORK/OUT"
  [[ $(json "$WORK/OUT" .drift.under_way) == 20* ]]
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
use_process_spec paused 'hold_before = "no-return"' 'verify = "hash"'
without_backup_block
run_expect 0 quorate apply -auto-approve -var release=3.5.37
mkdir "$WORK/elsewhere"
cp "$SPEC"/*.hcl* "$WORK/elsewhere"
sed -i "s|dir = \"members\"|dir = \"$SPEC/members\"|" "$WORK/elsewhere/cluster.hcl"
quorate apply -auto-approve -var release=3.6.18 >"$WORK/apply" 2>&1 &
run=$!
wait_for 60 "another controller detects the run" sees_a_run
wait "$run" || fail "apply: $(cat "$WORK/apply")"
assert_fails 1 "a finished run is still reported as in progress" sees_a_run
assert_eq "$(json "$WORK/OUT" '.drift | type')" object "the report"
run_expect 2 quorate drift -json -var release=3.6.18
assert_eq "$(json "$WORK/OUT" '[.drift.findings[].check] | unique | join(" ")')" "one-version run-finished version-as-declared" "findings of a paused run"
run_expect 0 quorate apply -auto-approve -var release=3.6.18
run_expect 0 quorate drift -var release=3.6.18
