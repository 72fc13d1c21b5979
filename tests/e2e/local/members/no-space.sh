#!/usr/bin/env bash
# A full cluster can replace members and recover, because making room needs all of them.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support members recover maintenance

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
use_members_spec full 3.5.37 'settings = { quota-backend-bytes = "4Mi" }'
run_expect 0 quorate apply -auto-approve
ctl m1 put key value
fill_quota
# The forced start disarms the alarms of other members, so the survivor needs its own.
id=$(printf %u "0x$(id_of m1 m1)")
curl -fsS -m 5 "$(endpoint m1)/v3/maintenance/alarm" -d "{\"action\":\"ACTIVATE\",\"memberID\":\"$id\",\"alarm\":\"NOSPACE\"}"

log "replace a dead member and a live one"
lose_data m3
wait_for 30 "a read without m3" ctl m1 get key
run_expect 0 quorate apply -auto-approve -replace=m2 -replace=m3
assert_contains "$OUT" "this plan makes no room"

log "recover from a stopped survivor"
lose_data m2 m3
stop_manually m1
run_expect 0 quorate recover -auto-approve
assert_contains "$OUT" "this plan makes no room"

run_expect 0 quorate defrag -compact -auto-approve
assert_writable
is_recovered key value
