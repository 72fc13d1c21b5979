#!/usr/bin/env bash
# Rollback points and a recovery take the revision back. A watcher must then be told to reload, and a lock must stay.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance members recover

revision() { ctl "$1" get /registry/none -w json | jq .header.revision; }

write_pods() {
  local number
  for number in {1..25}; do wait_for 20 "a write" ctl "$1" put /registry/pods/default/web "$2 $number" >/dev/null; done
}

# must_reload REVISION VALUE: a watcher that has seen REVISION gets an error from every member, and all agree on the data.
must_reload() {
  local member etcdctl
  etcdctl=$("$TESTS/fixtures/get" 3.5.37)/etcdctl
  for member in m1 m2 m3; do
    run_expect 5 timeout 20 "$etcdctl" --endpoints "$(endpoint "$member")" watch --prefix /registry/ --rev "$(($1 + 1))"
    assert_contains "$OUT$ERR" "required revision has been compacted"
    assert_output "$2" "the pod on $member" ctl "$member" get /registry/pods/default/web --print-value-only
  done
  ctl m1 put /registry/leases/one new >/dev/null
  assert_at_most "$1" "$(revision m1)" "the revision that the watcher has seen"
  run_expect 0 etcdctl_at "$(endpoints)" endpoint hashkv --rev "$(revision m1)" -w json
  assert_eq "$(json "$WORK/OUT" '[.[].HashKV.hash] | unique | length')" 1 "the number of different hashes"
}

# upgrade_under_writes VERSION: the members' rollback points end at different revisions.
upgrade_under_writes() {
  write_pods m1 before
  start_writer upgrade "$(endpoints)"
  apply "$1"
  stop_writer upgrade
  write_pods m1 after
  seen=$(revision m1)
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
use_members_spec watchers 3.5.37 'verify = "hash"'
run_expect 0 quorate apply -auto-approve
ctl m1 user add fired:secret
upgrade_under_writes 3.6.18

log "rollback points, in a run that is killed and finished"
lease=$(ctl m1 lease grant 600 | cut -d ' ' -f 2)
ctl m1 put --lease "$lease" /leader today
ctl m1 user delete fired
ctl m1 user add hired:secret
kill_at outcome replace-binary rollback -points
run_expect 0 "$QUORATE" -chdir="$SPEC" rollback -auto-approve
assert_contains "$OUT" "Bumped: revisions"
assert_contains "$OUT" "Stays: leases, members, addresses, certificates, users, options, paths and tools"
at_version 3.5.37
for member in m1 m2 m3; do assert_output hired "the users on $member" ctl "$member" user list; done
assert_output today "the lock" ctl m3 get /leader --print-value-only
assert_contains "$(ctl m2 lease timetolive "$lease" --keys)" "attached keys([/leader])"
must_reload "$seen" "before 25"

log "a recovery from a member that lacks the last writes"
stop_manually m1
write_pods m2 lost
seen=$(revision m2)
lose_data m2 m3
run_expect 0 quorate recover -auto-approve
assert_contains "$OUT" "the revision is bumped to"
must_reload "$seen" "before 25"

log "an interrupted rollback keeps its bump, also from a fresh checkout and for a member that joins later"
"$TESTS/fixtures/release-dir" "$RELEASES" 3.7.5
apply 3.6.18
upgrade_under_writes 3.7.5
kill_at outcome replace-binary rollback -points
rm -r "$SPEC/.quorate"
run_expect 0 quorate rollback -auto-approve
at_version 3.6.18
assert_at_most "$(revision m1)" "$((seen + 1600000000))" "the revision, which one bump must not double"
apply 3.6.18 -replace=m2
must_reload "$seen" "before 25"

log "-bump-revision=0 keeps the history"
upgrade_under_writes 3.7.5
run_expect 0 quorate rollback -points -bump-revision=0 -auto-approve
assert_contains "$OUT" "restart the API servers"
assert_at_most "$(revision m1)" "$seen" "the revision"
