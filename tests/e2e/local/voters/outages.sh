#!/usr/bin/env bash
# Stale voters that leave out a listed member are corrected, and a cluster that they have cost its quorum is recovered.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance members voters

# replace_m3_by_hand NAME
replace_m3_by_hand() {
  create_for_replay "$1"
  fill_first_batch
  stop_manually m3
  wait_for 30 "m3 is removed" m1_etcdctl member remove "$(m1_etcdctl member list | awk -F , '/ m3,/ { print $1 }')"
  wait_for 30 "m3 is added" m1_etcdctl member add m3 "$(sed -n 's/^--initial-advertise-/--/p' "$SPEC/members/m3/args")"
  rm -r "$SPEC/members/m3/data/member"
  sed -i '/^--initial-cluster-state=/d; $a --initial-cluster-state=existing' "$SPEC/members/m3/args"
  start_manually m3
  wait_for 40 "m3 is healthy" responds m3
}

log "the leader is the replacement, which the raft of its followers does not know"
replace_m3_by_hand leading
restart_by_hand m3
lead m3
restart_by_hand m1 m2 m1 m2
run_expect 0 quorate restart -correct-voters -auto-approve
assert_raft_has_listed_voters
run_expect 0 quorate status
"$TESTS/cluster/stop" "$SPEC"

log "raft has a replaced member, and not its replacement"
replace_m3_by_hand replaced
restart_by_hand m1 m2 m3 m1 m2
lead m1
kill_member m3
start_manually m3
assert_ne "$(raft_voters_of m1)" "$(listed_voters)" "m1 has the listed voters"
m1_etcdctl put written before >/dev/null
run_expect 2 quorate status -json
assert_eq "$(jq -r '.status.causes[0].cures[0].steps[0].args | join(" ")' <<<"$OUT")" "restart -correct-voters"
kill_at outcome stop restart -correct-voters
run_expect 0 quorate restart -correct-voters -auto-approve
assert_raft_has_listed_voters
assert_tolerates_loss_of m2
assert_eq "$(m1_etcdctl get written --print-value-only)" before
"$TESTS/cluster/stop" "$SPEC"

log "one of three members is lost, while raft counts four"
create_for_replay lost
add_and_remove_voter
restart_by_hand m1 m2 m3 m1 m2 m3
m1_etcdctl put written before >/dev/null
kill_member m3
rm -r "$SPEC/members/m3/data/member"
sleep 3
run_expect 2 quorate status
assert_contains "$OUT" "no quorum"
assert_contains "$OUT" "$SPEC recover"
run_expect 0 quorate recover -auto-approve
assert_raft_has_listed_voters
assert_eq "$(m1_etcdctl get written --print-value-only)" before
run_expect 0 quorate status
