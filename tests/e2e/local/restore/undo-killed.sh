#!/usr/bin/env bash
# A restore or its undo that is killed and repeated gives clients what an uninterrupted one would.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance members recover

revision() { ctl m1 get /none -w json | jq .header.revision; }

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
use_members_spec undone 3.5.37 'verify = "hash"' 'settings = { snapshot-count = "20" }'
run_expect 0 quorate apply -auto-approve
for number in {1..45}; do ctl m1 put /key "$number" >/dev/null; done
ctl m1 user add early:secret
run_expect 0 quorate backup
ctl m1 put /key previous
ctl m1 user delete early

for moment in stop-all revert-data; do
  log "an undo that is killed after $moment"
  ctl m1 user add fired:secret
  kill_at outcome start-together restore latest -skip-backup
  wait_for 30 "the restored data serves" ctl m1 user delete fired
  lease=$(ctl m1 lease grant 600 | cut -d ' ' -f 2)
  ctl m1 put --lease "$lease" /leader "$moment"
  seen=$(revision)
  kill_at outcome "$moment" rollback -undo-restore
  run_expect 0 quorate rollback -undo-restore -auto-approve
  assert_output previous "the key" ctl m1 get /key --print-value-only
  assert_at_most "$((seen + 1))" "$(revision)" "the revision that clients have seen"
  for member in m1 m2 m3; do
    assert_output "$moment" "the lock on $member" ctl "$member" get /leader --print-value-only
    assert_no_output "the users on $member" ctl "$member" user list
  done
done

log "the first run's choice of users holds, and the next plan says so"
kill_at outcome replace-data restore latest -skip-backup -restore-users
run_expect 1 quorate restore latest -restore-leases -auto-approve
assert_contains "$ERR" "was started without -restore-leases"
run_expect 0 "$QUORATE" -chdir="$SPEC" restore latest -auto-approve
assert_contains "$(grep 'Goes back:' "$WORK/OUT")" users
assert_output early "the users" ctl m1 user list
