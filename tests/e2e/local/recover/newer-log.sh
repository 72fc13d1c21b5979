#!/usr/bin/env bash
# `recover` gives the survivor the writes and the users that only the store has, and keeps those that only its own log has.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support members recover follow s3

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
use_members_spec newer 3.5.37 'settings = { "backend-batch-interval" = "1h" }'
set_backup 'log_interval = "100ms"'
run_expect 0 quorate apply -auto-approve
ctl m1 user add eve:secret
start_service recorder -follow
ctl m1 put key old
log_reaches "$(revision)"
has_value() { [[ $(ctl "$1" get key --print-value-only) == "$2" ]]; }

log "the log has a write that the survivor lacks, and a backup has the deletion of a user"
wait_for 20 "m3 has the write" has_value m3 old
stop_manually m3
wait_for 30 "a write without m3" ctl m1 put key between
ctl m1 user delete eve
run_expect 0 quorate backup
ctl m1 put key new
log_reaches "$(revision)"
lose_data m1 m2
stop_service
run_expect 0 quorate recover -auto-approve
is_recovered key new
assert_no_output "the users" ctl m3 user list

log "the survivor has crashed. Its database is behind the change log, and its WAL is ahead"
start_service recorder -follow
log_reaches "$(revision)" 2
for value in 1 2 3; do ctl m1 put key "logged-$value"; done
log_reaches "$(revision)" 2
stop_service
ctl m1 put key unlogged
# The WAL records a commit with the next entry.
ctl m1 put other key
wait_for 20 "m3 has the write" has_value m3 unlogged
stop_manually m3 KILL
lose_data m1 m2
run_expect 0 quorate recover -auto-approve
assert_contains "$OUT" "the change log reaches revision"
is_recovered key unlogged
