#!/usr/bin/env bash
# No restart by quorate, and no restart after one of its membership changes, leaves raft with stale voters.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance members voters

log "a change of settings and a restart, after a membership change by hand"
create_for_replay settings
add_and_remove_voter
lower_snapshot_count
run_expect 0 quorate apply -auto-approve
run_expect 0 quorate restart -auto-approve
assert_raft_has_listed_voters
"$TESTS/cluster/stop" "$SPEC"

log "restarts by hand, after a membership change by quorate"
create_for_replay replaced
fill_first_batch
run_expect 0 quorate apply -auto-approve -replace=m2
restart_by_hand m1 m2 m3 m1 m2 m3
assert_raft_has_listed_voters
"$TESTS/cluster/stop" "$SPEC"

log "restarts by another tool, after prepare-stop"
create_for_replay prepared
add_and_remove_voter
run_expect 0 quorate prepare-stop m3
restart_by_hand m3 m3
assert_raft_has_listed_voters
"$TESTS/cluster/stop" "$SPEC"

log "the start of a member whose snapshot already has stale voters"
create_for_replay stopped
add_and_remove_voter
restart_by_hand m3
stop_manually m3
run_expect 0 quorate apply -auto-approve
assert_contains "$OUT$ERR" "the raft snapshot of m3 now has the listed voters"
assert_raft_has_listed_voters
run_expect 0 quorate status
