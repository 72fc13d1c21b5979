#!/usr/bin/env bash
# Stale raft voters are found on followers and on the leader, block every stop, and are corrected without losing a write.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance members voters

create_for_replay stale
add_and_remove_voter
restart_by_hand m3
wait_for 20 "m3 is healthy" responds m3

log "one restart leaves a snapshot that gives m3 stale voters at the next"
assert_raft_has_listed_voters
run_expect 2 quorate status -json
assert_eq "$(jq -c '.status.causes[0] | [.kind, .members]' <<<"$OUT")" '["stale-voters",["m3"]]'

log "two restarts"
restart_by_hand m1 m2 m1 m2 m3
wait_for 20 "m3 is healthy" responds m3
assert_eq "$(raft_voters_of m1 | wc -w)" 4 "the voters of m1"
run_expect 2 briefly status
assert_pages_show <(sed -E 's/member [0-9a-f]{12,}/member 0/; s/ -chdir=[^ ]*//' <<<"$OUT") troubleshoot#stale-voters
run_expect 2 quorate status
assert_contains "$OUT" "tolerates no further failure"
run_expect 2 quorate drift
assert_contains "$OUT" raft-voters
for command in "prepare-stop m3" "restart -auto-approve" "apply -auto-approve -replace=m2"; do
  # shellcheck disable=SC2086 # several words
  run_expect 1 quorate $command
  assert_contains "$OUT$ERR" "(raft-voters)"
done

log "the correction runs no hook, which would prolong each loss of quorum"
declare_blocks <<<'hook "while_stopped" { command = ["false"] }'
start_writer writer "$(endpoints)"
run_expect 0 briefly restart -correct-voters -auto-approve
stop_writer writer
assert_raft_has_listed_voters
run_expect 0 quorate status
assert_tolerates_loss_of m3
assert_raft_has_listed_voters
