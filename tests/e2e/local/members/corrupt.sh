#!/usr/bin/env bash
# Replacing a member clears its CORRUPT alarm, and a member that loses its data after the cluster has grown starts no
# cluster of its own.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support members recover

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
use_members_spec corrupt 3.5.37
declare_members m1
run_expect 0 quorate apply -auto-approve
ctl m1 put key value
pid=$(pid_of m1)
declare_members "m1 m2 m3"
run_expect 0 quorate apply -auto-approve
assert_eq "$(pid_of m1)" "$pid" "the process of m1"
assert_contains "$(grep -e --initial-cluster= "$SPEC/members/m1/args")" m3=http
run_expect 0 quorate drift
stop_manually m1
start_manually m1
wait_for 30 "m1 is back" responds m1
run_expect 0 quorate drift

log "a CORRUPT alarm"
id=$(printf %u "0x$(id_of m3 m1)")
curl -fsS -m 5 "$(endpoint m1)/v3/maintenance/alarm" -d "{\"action\":\"ACTIVATE\",\"memberID\":\"$id\",\"alarm\":\"CORRUPT\"}"
run_expect 1 quorate plan
assert_contains "$OUT$ERR" "-replace=m3"
run_expect 1 quorate plan -replace=m2
assert_contains "$OUT$ERR" no-alarm
run_expect 0 quorate apply -auto-approve -replace=m3
assert_no_output "alarms" ctl m1 alarm list
is_recovered key value

log "a suspended member"
kill -STOP "$(pid_of m2)"
wait_for 20 "a write without m2" ctl m1 put key value
run_expect 1 quorate plan
kill -CONT "$(pid_of m2)"
assert_contains "$OUT$ERR" "kill -CONT $(pid_of m2)"
assert_not_contains "$OUT$ERR" "-replace=m2"

log "the first member starts without data"
lose_data m1
stop_manually m2
stop_manually m3
: >"$SPEC/members/m1/log"
start_manually m1
wait_for 20 "m1 has given up" grep -q "cannot fetch cluster info" "$SPEC/members/m1/log"
