#!/usr/bin/env bash
# `clean` keeps replaced data that has writes which no backup has, and removes what a backup or the living cluster has.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support identity

# Prints the directories that are set aside, and whose database has the text.
set_aside_with() { find "$SPEC/members/m1" -path '*/data.quorate-replaced-*/db' -exec grep -laF "$1" {} + || true; }
restore() { run_expect 0 quorate restore -auto-approve "$@" "$backup"; }

"$TESTS/fixtures/release-dir" "$RELEASES" "$IDENTITY_VERSION"
create_cluster prod prod
sed -i 's/^keep = 1/keep = 7/' "$SPEC/test.auto.hclvars"
backup=$(back_up)

log "a restore takes no backup"
m1 put order only-on-the-host
restore -skip-backup

log "a cluster that is down is backed up from its files"
m1 put order while-down
stop_manually m1
restore

log "a client writes after the backup that the restore takes"
(while m1 --command-timeout=1s put order after-the-backup &>/dev/null; do :; done) &
writer=$!
on_exit stop_child "$writer"
restore
stop_child "$writer"

log "nothing is written after that backup"
m1 put order in-the-backup
restore
assert_file "$(set_aside_with in-the-backup)"

log "that backup is damaged afterwards"
m1 put order in-a-damaged-backup
restore
printf XXXX | dd of="$STORE/$(basename "$(dirname "$(journal)")")/snapshot.db" bs=1 seek=9000 conv=notrunc status=none

# The data of the last restore is kept in any case.
restore
run_expect 0 quorate clean -auto-approve
assert_contains "$OUT" "writes that no backup has"
assert_file "$(set_aside_with only-on-the-host)"
assert_file "$(set_aside_with in-a-damaged-backup)"
assert_no_output "data that a backup has" set_aside_with in-the-backup
assert_no_output "data that the backup of a stopped member has" set_aside_with after-the-backup
assert_no_output "data that the backup of a stopped member has" set_aside_with while-down

run_expect 0 quorate clean -auto-approve -include-rollback
assert_no_output "data after -include-rollback" set_aside_with owner
