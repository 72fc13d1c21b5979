#!/usr/bin/env bash
# What 0.4.0 leaves is taken over: its saved plans apply, and its paused and interrupted runs finish and roll back. The release is
# built from this repository's history, unless QUORATE_RELEASED names its binary.
# suite: nightly
# needs: git-history
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance

RELEASE_COMMIT=82c32f8b
if [[ -z ${QUORATE_RELEASED:-} ]]; then
  build=${CARGO_TARGET_DIR:-$REPO/target}/released
  mkdir -p "$build/source"
  git -C "$REPO" archive "$RELEASE_COMMIT" | tar -x -C "$build/source"
  cargo build --quiet --locked --manifest-path "$build/source/Cargo.toml" --target-dir "$build"
  QUORATE_RELEASED=$build/debug/quorate
fi
released() { QUORATE=$QUORATE_RELEASED "$@"; }
assert_cluster() {
  at_version "$1"
  assert_eq "$(m1_etcdctl get --print-value-only /key)" value "the key at $1"
}
interrupt_released_upgrade() {
  released in_background apply -auto-approve
  journal_reaches "$RUN" 1 "$(entry_of outcome start)"
  kill -INT "$RUN"
  run_ended 130
  assert_eq "$(jq -s 'first.format' "$(journal)")" 1 "the format of the interrupted journal"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.3.27 3.4.23 3.5.33 3.5.37
use_process_spec earlier 'release = "3.3.27"' 'soak = "0s"' 'verify = "hash"'
run_expect 0 released quorate apply -auto-approve
m1_etcdctl put /key value

log "an interrupted run is rolled back"
set_variable release '"3.4.23"'
interrupt_released_upgrade
run_expect 0 quorate runs show
assert_contains "$OUT" "Interrupted by SIGINT"
run_expect 0 quorate rollback -auto-approve
assert_cluster 3.3.27

log "a paused run is rolled back by the plan that was saved for that"
run_expect 0 released quorate apply -auto-approve -var hold_before=no-return
run_expect 0 released quorate plan -rollback -var hold_before=no-return "-out=$WORK/rollback.plan"
run_expect 0 quorate apply "$WORK/rollback.plan"
assert_cluster 3.3.27

log "a paused run is finished, and does not pause again"
run_expect 0 released quorate apply -auto-approve -var hold_before=no-return
run_expect 0 quorate apply -auto-approve -var hold_before=no-return
assert_cluster 3.4.23

log "an interrupted run is finished"
set_variable release '"3.5.33"'
interrupt_released_upgrade
run_expect 0 quorate apply -auto-approve
assert_cluster 3.5.33

log "a saved plan applies under its own ID, and only once"
set_variable release '"3.5.37"'
run_expect 0 released quorate plan "-out=$WORK/upgrade.plan"
run_expect 0 quorate apply "$WORK/upgrade.plan"
assert_cluster 3.5.37
assert_eq "$(jq -rs 'first.plan' "$(journal)")" "$(jq -r .sha256 "$WORK/upgrade.plan")" "the ID in the journal"
run_expect 1 quorate apply "$WORK/upgrade.plan"
