#!/usr/bin/env bash
# `recover` asks before it drops writes that the change log has, and `status` leads to them. It asks nothing if the log has no more.
. "$(dirname "$0")/../../../prelude.sh"
use_support members recover follow s3

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
use_members_spec newer 3.5.37 'verify = "hash"'
set_backup 'log_interval = "100ms"'
run_expect 0 quorate apply -auto-approve
start_service recorder -follow
ctl m1 put key old
log_reaches "$(revision)"

log "the log has no more than a stopped survivor"
wait_for 20 "m3 has the write" ctl m3 get key
stop_manually m3
stop_manually m1
stop_manually m2
for member in m1 m2; do mv "$SPEC/members/$member/data/member" "$WORK/$member.disk"; done
run_expect 0 quorate recover -dry-run
assert_not_contains "$OUT" log-is-newer

log "the log has a write that the survivor lacks"
for member in m1 m2; do mv "$WORK/$member.disk" "$SPEC/members/$member/data/member" && start_manually "$member"; done
wait_for 30 "a write without m3" ctl m1 put key new
log_reaches "$(revision)"
lose_data m1 m2
stop_service
run_expect 2 quorate status
assert_contains "$OUT" "restore -to-time=latest"
run_expect 1 quorate plan
assert_contains "$ERR" "restore -to-time=latest"
run_expect 1 quorate recover -from=m3 -auto-approve -accept=revisions-go-back
assert_contains "$ERR" "m3 is only at revision 2"
assert_contains "$ERR" "restore -to-time=latest"
assert_no_output "processes after the refusal" running
run_expect 0 quorate restore -to-time=latest -auto-approve -accept=revisions-go-back
is_recovered key new
