#!/usr/bin/env bash
# Changes between two commands: hosts restart their members after an interrupted rollback and clients write; a saved
# rollback plan is applied twice; the spec changes and all members go down; a member is renamed before a restore.
# Nothing is lost without approval, and each case can be recovered. Also checks that rollback points of plain processes
# include a separate WAL directory.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support interrupted
accept revisions-go-back

by_points=(rollback -points -to=3.1.20 -auto-approve -var release=3.2.32)

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
use_process_spec meanwhile 'soak = "0s"' 'settings = { wal-dir = "wal" }'
apply 3.1.20
put before >/dev/null
apply 3.2.32

log "the rollback points include the WAL directory"
assert_eq "$(find "$SPEC"/members/m?/wal.quorate-* -name '*.wal' | wc -l)" 3 "WAL files in the copies of WAL directories"

log "interrupted before anything was replaced, then restarted by the hosts"
run_expect 0 quorate plan -rollback -points -accept=revisions-go-back -to=3.1.20 -out="$WORK/back.plan" -var release=3.2.32
killed_when_marked "${by_points[@]}"
start_all
wait_for 60 "a write succeeds" put since
run_expect 1 quorate rollback -auto-approve -var release=3.2.32
assert_contains "$OUT$ERR" "have accepted writes since"
run_expect 0 quorate rollback -cancel -auto-approve -var release=3.2.32
assert_no_changes 3.2.32
has since || fail "a key written after the interruption is missing"

log "interrupted with the points in place"
killed_at "$(entry_of outcome replace-binary)" 3 "${by_points[@]}"
# Start all at once, because a member whose history differs from its peers may never serve.
start_all
wait_for 60 "a write succeeds" put later
run_expect 1 quorate rollback -auto-approve -var release=3.2.32
assert_contains "$OUT$ERR" "served-meanwhile"
# After another power cut, the writes are still on disk.
kill_all
run_expect 1 quorate rollback -auto-approve -var release=3.2.32
assert_contains "$OUT$ERR" "served-meanwhile"
run_expect 1 quorate rollback -cancel -auto-approve -var release=3.2.32
run_expect 0 quorate rollback -points -auto-approve -var release=3.2.32
assert_contains "$OUT" "those writes will be lost"
at_version 3.1.20
has before || fail "a key written before the upgrade is missing"

log "a saved rollback plan after newer points were taken"
apply 3.2.32
put newer >/dev/null
run_expect 1 quorate apply "$WORK/back.plan"
assert_contains "$OUT$ERR" "rollback point"
has newer || fail "a saved plan restored older points"

log "all members down, and the settings in the spec have changed"
kill_all
sed -i 's/^settings = .*/settings = { wal-dir = "wal", snapshot-count = "5000" }/' "$SPEC/test.auto.hclvars"
run_expect 0 quorate apply -auto-approve -var release=3.2.32
has newer || fail "the cluster was started without its data"

log "a restore with a renamed member, whose ports are in use"
run_expect 0 quorate backup -var release=3.2.32
backup=$(find "$SPEC/.quorate/backups" -mindepth 1 -maxdepth 1 -name '2*' -printf '%f\n' | sort | tail -n 1)
sed -i 's/"m3"/"other"/' "$SPEC"/*.hcl
sed -i 's/m3_client/other_client/; s/m3_peer/other_peer/' "$SPEC/test.auto.hclvars"
before=$(running)
run_expect 1 quorate restore -auto-approve -var release=3.2.32 "$backup"
assert_contains "$OUT$ERR" "ports-free"
assert_output "$before" "processes after a refusal" running
