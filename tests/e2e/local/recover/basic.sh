#!/usr/bin/env bash
# Recovers plain processes from the stopped member with the newest log, and from an older one that -from names.
# suite: default
. "$(dirname "$0")/../../../prelude.sh"
use_support members recover

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
use_members_spec recover 3.5.37 'verify = "hash"'
run_expect 0 quorate apply -auto-approve

log "a cluster with quorum is refused"
ctl m1 put key old
stop_manually m1
run_expect 1 quorate recover -auto-approve
assert_contains "$OUT$ERR" "(quorum-lost)"

log "a quorum that is only stopped is started"
stop_manually m2
run_expect 0 quorate recover -auto-approve
is_recovered key old
assert_no_output "data that was moved aside" find "$SPEC/members" -name '*.quorate-replaced-*'
stop_manually m1

log "the newest log wins"
wait_for 20 "a write without m1" ctl m2 put key new
stop_manually m2
lose_data m3
before=$(ls "$SPEC/members")
run_expect 1 quorate recover -from=m3 -auto-approve
assert_contains "$OUT$ERR" "(survivor-found)"
run_expect 1 "$QUORATE" -chdir="$SPEC" recover -from=m1 -auto-approve
assert_contains "$OUT" "(recovery-loses-writes)"
assert_contains "$ERR" "-accept=quorum-has-data"
assert_eq "$(ls "$SPEC/members")$(running)" "$before" "the members after a refusal"
run_expect 0 "$QUORATE" -chdir="$SPEC" recover -auto-approve -accept=quorum-has-data
echo "$OUT"
note_done
is_recovered key new
assert_file "$(echo "$SPEC"/members/m2/data.quorate-*-v3.5.37)/member/snap/db"
assert_file "$(echo "$SPEC"/members/m1.quorate-replaced-*)/data/member/snap/db"
assert_file "$(dirname "$(journal)")/report.html"

log "a running survivor that -from names, although its log is older"
stop_manually m3
wait_for 20 "a write without m3" ctl m1 put key lost
stop_manually m1
lose_data m2
start_manually m3
run_expect 0 quorate recover -from=m3 -auto-approve -json -accept=quorum-has-data
assert_contains "$OUT" '"kind":"recover"'
is_recovered key new

log "the refusal of a plan suggests it"
lose_data m1 m2
run_expect 1 quorate plan
assert_contains "$OUT$ERR" "-chdir=$SPEC recover"
echo 'ETCD_FORCE_NEW_CLUSTER=true' >>"$SPEC/members/m3/env"
run_expect 1 quorate recover -auto-approve
assert_contains "$OUT$ERR" no-forced-cluster
