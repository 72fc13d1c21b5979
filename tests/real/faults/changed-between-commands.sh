#!/usr/bin/env bash
# What happens between two commands: hosts start their members while a rollback is
# cut off, and clients write; a saved way back is applied twice; the spec changes and
# all members go down; a member is called otherwise when a backup is restored. Nothing
# is lost unasked, and there is a way on from each. And a WAL directory of its own is in
# the rollback points of plain processes as well.
# suite: full
# shellcheck source=tests/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../lib.sh"
# shellcheck source=tests/specs/lib.sh
. "$TESTS/specs/lib.sh"
# shellcheck source=tests/specs/cut-off.sh
. "$TESTS/specs/cut-off.sh"

by_points=(rollback -points -to=3.1.20 -auto-approve -var release=3.2.32)

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
use_process_spec meanwhile 'soak = "0s"' 'settings = { wal-dir = "wal" }'
apply 3.1.20
put before >/dev/null
apply 3.2.32

say "the WAL directory is in the points"
assert_eq "$(find "$SPEC"/members/m?/wal.quorate-* -name '*.wal' | wc -l)" 3 "log files in copies of WAL directories"

say "cut off before anything was replaced, and started again by the hosts"
run_expect 0 quorate plan -rollback -points -to=3.1.20 -out="$WORK/back.plan" -var release=3.2.32
killed_when_marked "${by_points[@]}"
start_all
wait_for 60 "clients write" put since
run_expect 1 quorate rollback -auto-approve -var release=3.2.32
assert_contains "$OUT$ERR" "have taken in writes since"
run_expect 0 quorate rollback -cancel -auto-approve -var release=3.2.32
nothing_left 3.2.32
has since || fail "what was written since the rollback was cut off is gone"

say "cut off with the points in place"
killed_at "$(entry_of outcome replace-binary)" 3 "${by_points[@]}"
# All at once: one that has another history than its peers may never serve.
start_all
wait_for 60 "clients write" put later
run_expect 1 quorate rollback -auto-approve -var release=3.2.32
assert_contains "$OUT$ERR" "served-meanwhile"
# Another power cut: what was written is on the disks all the same.
kill_all
run_expect 1 quorate rollback -auto-approve -var release=3.2.32
assert_contains "$OUT$ERR" "served-meanwhile"
run_expect 1 quorate rollback -cancel -auto-approve -var release=3.2.32
run_expect 0 quorate rollback -points -auto-approve -var release=3.2.32
assert_contains "$OUT" "that is lost"
at_version 3.1.20
has before || fail "what was written before the upgrade is gone"

say "a saved way back, once there are newer points"
apply 3.2.32
put newer >/dev/null
run_expect 1 quorate apply "$WORK/back.plan"
assert_contains "$OUT$ERR" "rollback point"
has newer || fail "a saved plan has put back older points"

say "all down, and the spec has other settings by now"
kill_all
sed -i 's/^settings = .*/settings = { wal-dir = "wal", snapshot-count = "5000" }/' "$SPEC/test.auto.hclvars"
run_expect 0 quorate apply -auto-approve -var release=3.2.32
has newer || fail "the cluster was started without its data"

say "a backup is restored, and a member is called otherwise: its ports are taken"
run_expect 0 quorate backup -var release=3.2.32
backup=$(find "$SPEC/.quorate/backups" -mindepth 1 -maxdepth 1 -name '2*' -printf '%f\n' | sort | tail -n 1)
sed -i 's/"m3"/"other"/' "$SPEC"/*.hcl
sed -i 's/m3_client/other_client/; s/m3_peer/other_peer/' "$SPEC/test.auto.hclvars"
before=$(running)
run_expect 1 quorate restore -auto-approve -var release=3.2.32 "$backup"
assert_contains "$OUT$ERR" "ports-free"
assert_eq "$(running)" "$before" "processes after a refusal"
