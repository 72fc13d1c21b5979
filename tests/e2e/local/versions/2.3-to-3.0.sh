#!/usr/bin/env bash
# The rung from 2.3 to 3.0, under a writing client. A member that has run 3.0 cannot roll back with its data, so it
# leaves the cluster and rejoins empty on 2.3. This happens automatically if 3.0 fails to start, and through `rollback`
# for two members, for one, and when that is killed halfway.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
accept revisions-go-back

# Asks the first member that responds.
members_listed() {
  local member
  for member in m1 m2 m3; do
    if curl -fsS -m 5 "$(endpoint "$member")/v2/members" 2>/dev/null; then return; fi
  done
}
ids() { members_listed | jq -r '.members[] | select(.name != "") | .id'; }
# Prints the members that the last run stopped, in order.
stopped() { jq -r 'select(.entry == "intent" and .effect.operation.type == "stop") | .effect.member' "$(journal)"; }
# Checks that the 3.0 data was moved aside rather than deleted, and that no marker file is left.
set_aside() {
  local aside=("$SPEC/members/$1"/data.quorate-replaced-*)
  assert_file "${aside[-1]}/member/snap/db"
  assert_no_file "$SPEC/members/$1/data/member/snap/db"
  assert_no_file "$SPEC/members/$1/data.quorate-replacing"
}
is_stopped() { prints_nothing pid_of "$1"; }
three_members() { assert_eq "$(ids | grep -c .)" 3 "listed members"; }

a_new_binary_does_not_come_up() {
  local before first was others
  before=$(running)
  run_expect 1 quorate apply -auto-approve -var release=3.0.17 -var "releases=$WORK/briefly"
  first=$(stopped)
  assert_eq "$(wc -l <<<"$first")" 1 "stopped members: $first"
  was=$(jq -r 'select(.entry == "outcome" and .effect.effect == "put-back") | .result.detail.kind' "$(journal)")
  assert_eq "$was" readded "the kind of rollback"
  assert_contains "$OUT" "and added again, empty, with its old binary"
  set_aside "$first"
  three_members
  others=$(grep -v "/$first/etcd" <<<"$before")
  assert_eq "$(running | grep -v "/$first/etcd")" "$others" "the other members' processes"
  at_version 2.3.8
  assert_no_changes 2.3.8
  # The option for joining applied to one start only, and is not in the configuration.
  assert_not_contains "$(cat "$SPEC/members/$first/args")" existing
  stop_manually "$first"
  run_expect 0 quorate apply -auto-approve -var release=2.3.8
  at_version 2.3.8
}

two_up_and_back() {
  local before after member
  before=$(ids)
  run_expect 0 quorate plan -var release=3.0.17
  assert_contains "$OUT" "must be re-added to return to 2.3"
  run_expect 0 quorate apply -auto-approve -var release=3.0.17 -var hold_before=no-return
  assert_contains "$OUT" "the spec sets hold_before"
  assert_eq "$(stopped | wc -l)" 2 "stopped members"
  run_expect 0 quorate rollback -auto-approve -var release=3.0.17
  note_done "two members rolled back: "
  at_version 2.3.8
  three_members
  after=$(ids)
  assert_eq "$(grep -cFxf <(echo "$before") <<<"$after")" 1 "unchanged member ids"
  for member in $(stopped); do set_aside "$member"; done
}

# killed_at ENTRY EFFECT MEMBER: kills a rollback at that journal entry.
killed_at() {
  in_background rollback -auto-approve -var release=3.0.17
  journal_reaches "$RUN" 1 "$(entry_of "$1" "$2")"
  kill -9 "$RUN" 2>/dev/null || true
  wait "$RUN" 2>/dev/null || true
  wait_for 60 "the host scripts have exited" scripts_exited
  assert_file "$SPEC/members/$3/data.quorate-replacing"
}

# Upgrades one member, then kills its rollback twice and resumes it.
killed_twice() {
  local member status=0
  in_background apply -auto-approve -var release=3.0.17
  journal_reaches "$RUN" 1 "$(entry_of outcome start)"
  kill -INT "$RUN"
  wait "$RUN" || status=$?
  assert_eq "$status" 130 "exit status of apply"
  member=$(stopped)
  assert_eq "$(wc -l <<<"$member")" 1 "stopped members: $member"
  killed_at outcome leave-cluster "$member"
  run_expect 2 quorate status -var release=3.0.17
  assert_contains "$OUT" "the re-add of $member to roll it back to 2.3.8 is in progress"
  killed_at intent set-data-aside "$member"
  # The marker file is enough, so a different command without the state directory can finish it.
  mv "$SPEC/.quorate" "$WORK/state"
  run_expect 0 quorate apply -auto-approve -var release=3.0.17
  rm -rf "$SPEC/.quorate"
  mv "$WORK/state" "$SPEC/.quorate"
  at_version 2.3.8
  three_members
  set_aside "$member"
}

# The last member is not rolled back, because removing it would leave only 3.0 members.
the_last_one_does_not_come_up() {
  local last
  run_expect 0 quorate apply -auto-approve -var release=3.0.17 -var hold_before=no-return
  run_expect 1 quorate apply -auto-approve -var release=3.0.17 -var "releases=$WORK/briefly"
  last=$(stopped)
  assert_eq "$(wc -l <<<"$last")" 1 "stopped members: $last"
  wait_for 30 "the failing binary, which was started again, has exited" is_stopped "$last"
  assert_contains "$OUT" "no other member runs 2.3"
  assert_contains "$OUT" "fix what keeps $last from starting"
  assert_no_file "$SPEC/members/$last/data.quorate-replacing"
  three_members
  run_expect 1 quorate rollback -auto-approve -var release=3.0.17
  assert_contains "$OUT$ERR" way-back-by-adding-again
  # Fix the cause of the failed start.
  cp "$("$TESTS/fixtures/get" 3.0.17)/etcd" "$SPEC/members/$last/etcd.good"
  mv "$SPEC/members/$last/etcd.good" "$SPEC/members/$last/etcd"
}

# The rollback points predate 3.0, so restoring all of them gives a 2.3 cluster again.
points_of_all() {
  run_expect 0 quorate rollback -points -auto-approve -var release=3.0.17
  note_done "to rollback points: "
  assert_contains "$OUT" "data is consistent on 3 members, compared key by key"
  at_version 2.3.8
  assert_eq "$(data_v2 "$(endpoint m2)")" "$V2" "v2 data"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 2.3.8 3.0.17
BAD_VERSION=3.0.17 BAD_BESIDE=2.3.8 bad_release "$WORK/briefly" EVERYWHERE=0 HANGS=0 BRIEFLY=1
use_process_spec to30 'v2_settle = "0s"' 'soak = "0s"' 'ready_timeout = "20s"' 'verify = "hash"'
apply 2.3.8
put_data_v2 "$(endpoint m1)"
V2=$(data_v2 "$(endpoint m2)")
start_writer w "$(endpoints)" --api v2
log "3.0 fails to start"
a_new_binary_does_not_come_up
log "upgrade two members, then roll back"
two_up_and_back
log "upgrade one member, and kill its rollback after the removal and before the start"
killed_twice
log "the last member fails to start"
the_last_one_does_not_come_up
log "up"
apply 3.0.17
at_version 3.0.17
stop_writer w
assert_eq "$(data_v2 "$(endpoint m2)")" "$V2" "v2 data"
run_expect 1 quorate rollback -auto-approve -var release=3.0.17
assert_contains "$OUT$ERR" "-points"
log "roll back a completed upgrade to the rollback points"
points_of_all
