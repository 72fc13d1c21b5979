#!/usr/bin/env bash
# Takes plain processes from 3 to 5 to 3 members and replaces one that lost its data, under a writing client.
# suite: default
. "$(dirname "$0")/../../../prelude.sh"
use_support members

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
use_members_spec members 3.5.37 'verify = "hash"'
run_expect 0 quorate apply -auto-approve
start_writer all "$(endpoints)" --api v3

# Checks that the newest run did not probe members that had not joined yet, or had left.
never_unreachable() {
  assert_eq "$(jq 'select(.entry == "availability" and .step == null) | .answers.cluster.causes.unreachable // 0' "$(journal)")" 0 \
    "reads that found no member"
}

log "3 to 5"
declare_members "m1 m2 m3 m4 m5"
run_expect 0 "$QUORATE" -chdir="$SPEC" apply -auto-approve
note_done "3 to 5: "
never_unreachable
has_voters m1 m2 m3 m4 m5

log "5 to 3, with the leader among those that leave"
etcdctl=$("$TESTS/fixtures/get" 3.5.37)/etcdctl
"$etcdctl" --endpoints "$(endpoints),$(endpoint m4),$(endpoint m5)" move-leader "$(id_of m4 m1)"
declare_members "m2 m3 m5"
run_expect 1 quorate plan
assert_contains "$OUT$ERR" 'state = "absent"'
declare_members "m2 m3 m5" "m1 m4"
run_expect 0 quorate plan -out="$WORK/shrink.plan"
run_expect 0 quorate apply "$WORK/shrink.plan"
note_done "5 to 3: "
never_unreachable
assert_contains "$(cat "$(journal)")" '"kind":"handed-over"'
has_voters m2 m3 m5
assert_file "$(echo "$SPEC"/members/m1.quorate-replaced-*)/data/member/snap/db"

log "a member without its data"
old_id=$(id_of m3 m2)
stop_manually m3 KILL
rm -r "$SPEC/members/m3/data/member"
run_expect 1 quorate plan
assert_contains "$OUT$ERR" "-replace=m3"
run_expect 0 quorate apply -auto-approve -replace=m3
note_done "replacement: "
never_unreachable
has_voters m2 m3 m5
assert_ne "$(id_of m3 m2)" "$old_id" "m3 kept its member ID"
stop_writer all
