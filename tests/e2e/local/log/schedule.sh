#!/usr/bin/env bash
# `backup -every` backs up on its schedule, prunes, serves metrics, and leaves the cluster unlocked in between.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support members follow s3

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
use_members_spec scheduled 3.5.37 'verify = "hash"' 'keep = 2'
set_backup 'keep_weekly = 4'
declare_members m1
run_expect 0 quorate apply -auto-approve
port=$("$TESTS/tools/free-ports" 1)
metric() { curl -fsS "http://127.0.0.1:$port/metrics" | sed -n "s/^quorate_backup_$1{cluster=\"test\"} //p"; }
has_counted() { [[ $(metric "$1") -ge $2 ]]; }

start_service often -every=1s -all -json "-listen=127.0.0.1:$port"
wait_for 120 "four backups" has_counted successes_total 4
stop_manually m1
wait_for 60 "a failure" has_counted failures_total 1
stop_service
start_manually m1
grep '"type":"backup-event"' "$WORK/often.log" >"$WORK/events"
assert_matches_schema "$WORK/events"
run_expect 0 quorate backup list -json
assert_at_most "$(json "$WORK/OUT" .count)" 3 "backups"
assert_contains "$(json "$WORK/OUT" '.backups[-1].needed')" keep_weekly

log "a restart keeps the schedule"
start_service hourly -every=1h "-listen=127.0.0.1:$port"
wait_for 60 "the newest backup is known" has_counted last_success_seconds 1
wait_for 60 "the member is back" responds m1
run_expect 0 quorate backup
assert_eq "$(metric successes_total) $(metric failures_total)" "0 0" "backups of the service"
stop_service
