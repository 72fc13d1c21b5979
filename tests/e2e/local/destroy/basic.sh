#!/usr/bin/env bash
# Destroys a cluster of plain processes, restores its final backup, and creates it anew. Then adds refusals and crashes.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
use_process_spec destroy 'release = "3.5.37"' 'soak = "0s"'

answer() { run_expect "$1" "$TESTS/tools/on-a-terminal" "$2"$'\n' "$QUORATE" -chdir="$SPEC" destroy; }
assert_gone() {
  assert_no_output "running members" running
  assert_no_output "member directories" find "$SPEC/members" -maxdepth 1 -name 'm[0-9]'
}
assert_key() { assert_output "$1" "the key" m1_etcdctl get kept --print-value-only; }
newest_backup() { find "$SPEC/.quorate/backups" -name manifest.json -printf '%h\n' | sort | tail -n 1 | xargs basename; }

run_expect 0 quorate apply -auto-approve
m1_etcdctl put kept first >/dev/null

log "only the cluster's name approves"
before=$(running)
run_expect 1 quorate destroy
assert_contains "$OUT" "Plan: 3 members to destroy."
assert_contains "$ERR" "destroy -auto-approve"
answer 1 yes
assert_eq "$(running)" "$before" "processes after a wrong answer"
answer 0 test
assert_contains "$OUT" "is destroyed"
assert_gone
backup=$(newest_backup)
assert_contains "$OUT" "restore -restore-users $backup"
assert_file "$SPEC/members/m1.quorate-replaced-$backup/data/member/snap/db"
assert_file "$SPEC/.quorate/runs/$backup/report.html"
run_expect 0 quorate destroy
assert_contains "$OUT" "No changes."

log "apply would create it again, and restore brings the data back"
run_expect 2 quorate plan -detailed-exitcode
assert_contains "$OUT" "3 members to create"
run_expect 0 quorate restore -auto-approve "$backup"
assert_key first

log "a cluster that only lost its members is not created again, even after a destroy that finds nothing"
for member in m1 m2 m3; do stop_manually "$member" KILL; done
mkdir "$WORK/unmounted"
mv "$SPEC"/members/m[123] "$WORK/unmounted"
run_expect 0 quorate destroy -auto-approve
refused 3.5.37 created-once
mv "$WORK"/unmounted/* "$SPEC/members"

log "no quorum, no backup"
run_expect 1 quorate destroy -auto-approve
assert_contains "$OUT$ERR" "destroy -skip-backup"
run_expect 0 quorate apply -auto-approve

log "members of another cluster, and an undeclared member"
cp "$SPEC/cluster.hcl" "$WORK/cluster.hcl"
sed -i 's/^cluster "test"/cluster "other"/' "$SPEC/cluster.hcl"
run_expect 1 quorate destroy -auto-approve
assert_contains "$OUT$ERR" created-by-quorate
cp "$WORK/cluster.hcl" "$SPEC/cluster.hcl"
run_expect 1 quorate destroy -auto-approve -var 'members=["m1", "m2"]'
assert_contains "$OUT$ERR" member-not-declared

log "after a crash that follows the stop, apply starts the members again"
kill_at intent stop-all destroy
run_expect 0 quorate apply -auto-approve
assert_key first

log "after a crash among the retirements, only destroy continues"
m1_etcdctl put kept second >/dev/null
kill_at outcome membership destroy
backup=$(newest_backup)
run_expect 1 quorate apply -auto-approve
assert_contains "$OUT$ERR" "partly destroyed"
run_expect 0 quorate destroy -auto-approve -json
assert_contains "$OUT" "took the final backup $backup"
assert_gone
run_expect 0 quorate restore -auto-approve "$backup"
assert_key second

log "a crash after the last retirement"
run_expect 0 quorate destroy -auto-approve -skip-backup
assert_eq "$(newest_backup)" "$backup" "the newest backup"
sed -i '/"run-ended"/d' "$(journal)"
touch "$SPEC/.quorate/runs/served-test"
refused 3.5.37 created-once
run_expect 0 quorate destroy -auto-approve
run_expect 0 quorate apply -auto-approve
assert_key ""
run_expect 0 quorate rollback -auto-approve
assert_contains "$OUT" "Nothing to roll back"
run_expect 0 quorate runs
assert_contains "$OUT" destruction
