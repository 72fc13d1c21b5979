#!/usr/bin/env bash
# `latest` is the newest data that is sound: no damaged or contradicted backup, and the change log if that is further.
# suite: default
. "$(dirname "$0")/../../../prelude.sh"
use_support members recover follow restore s3

version=3.5.37
"$TESTS/fixtures/release-dir" "$RELEASES" "$version"
use_members_spec sound "$version" 'keep = 1'
run_expect 0 quorate apply -auto-approve

latest() {
  rm -f "$WORK/latest.db"
  quorate backup export -json -out="$WORK/latest.db" latest | jq -r '.. | .source? // empty'
}
lead() { etcdctl_at "$(endpoints)" move-leader "$(id_of "$1" "$1")"; }
has_value() { [[ $(ctl "$1" get "$2" --consistency=s --print-value-only) == "$3" ]]; }

log "a damaged backup is a finding until a newer one is good"
ctl m1 put /balance right-0000000100
backup_now "$version"
printf rotten | dd of="$BACKUP_DIR/snapshot.db" bs=1 seek=9000 conv=notrunc status=none
run_expect 1 quorate backup verify all
run_expect 2 quorate drift -json
assert_contains "$OUT" "backup $BACKUP is damaged"
backup_now "$version"
good=$BACKUP
run_expect 0 quorate drift

log "a backup that the only other member contradicts is kept, is not the latest, and prunes nothing"
ctl m1 put /later yes
lead m2
stop_manually m1
perl -0777 -pi -e 's/right-0000000100/wrong-0000000999/g' "$SPEC/members/m1/data/member/snap/db"
start_manually m1
wait_for 30 "m1 has the wrong value" has_value m1 /balance wrong-0000000999
wait_for 30 "m1 leads" lead m1
stop_manually m3
run_expect 2 quorate backup -json
assert_eq "$(json "$WORK/OUT" 'select(.type == "backup") | .backup.disagreement | "\(.members) \(.has_majority)"')" '["m2"] false' "the disagreement"
contradicted=$(json "$WORK/OUT" 'select(.type == "backup") | .backup.id')
run_expect 0 quorate backup prune
assert_file "$SPEC/.quorate/backups/$contradicted/snapshot.db"
assert_output "$good" "the latest backup" latest

log "a majority confirms a backup, and the member that differs is still reported"
start_manually m3
wait_for 30 "m3 serves" responds m3
wait_for 30 "m2 leads" lead m2
run_expect 2 quorate backup -json
assert_eq "$(json "$WORK/OUT" 'select(.type == "backup") | .backup.disagreement | "\(.members) \(.has_majority)"')" '["m1"] true' "the disagreement"
assert_output "$(json "$WORK/OUT" 'select(.type == "backup") | .backup.id')" "the latest backup" latest
assert_file "$SPEC/.quorate/backups/$good/snapshot.db"
run_expect 0 quorate apply -auto-approve -replace=m1

log "the latest data has the writes of the change log, and the users of a run's later backup"
set_backup 'log_interval = "100ms"'
ctl m1 user add eve:secret
start_service recorder -follow
log_reaches "$(revision)"
ctl m1 put /orders/0 paid
log_reaches "$(revision)"
kill -STOP "$SERVICE"
ctl m1 user delete eve
run_expect 0 quorate apply -auto-approve -replace=m3
kill -CONT "$SERVICE"
for order in 1 2 3; do ctl m1 put "/orders/$order" paid; done
log_reaches "$(revision)"
stop_service
lose_data m1 m2 m3
run_expect 0 quorate restore -auto-approve latest
is_recovered /orders/3 paid
assert_no_output "the users" ctl m1 user list
