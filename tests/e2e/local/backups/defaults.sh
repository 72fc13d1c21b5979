#!/usr/bin/env bash
# Without settings, a backup outlasts a mass deletion and the next days, `latest` names the right one, and `drift` notices
# when a timer or the service stops taking them.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support members recover follow s3 maintenance unattended

backup_at_hour() {
  later $(($1 * 3600))
  run_expect 0 quorate backup -json
  BACKUP=$(json "$WORK/OUT" 'select(.type == "backup") | .backup.id')
}
customers() { ctl m1 get --prefix /customers/ -w json | jq '.count // 0'; }
misses_backups() { { quorate drift -json || true; } | jq -e '.drift.findings[] | select(.check == "backup-recent")'; }

one_member defaults 3.5.37 'verify = "hash"'
sed -i '/^    keep /d' "$SPEC/cluster.hcl"
run_expect 1 quorate restore -auto-approve latest
for number in {1..10}; do ctl m1 put "/customers/$number" account >/dev/null; done

log "yesterday's backup, and the last one before a deletion, outlast seven newer ones"
backup_at_hour 0
yesterday=$BACKUP
backup_at_hour 24
before_deletion=$BACKUP
ctl m1 del --prefix /customers/ >/dev/null
for hour in {25..33}; do backup_at_hour "$hour"; done
run_expect 0 quorate backup verify "$yesterday"
run_expect 0 quorate restore -auto-approve -prefix=/customers/ "$before_deletion"
assert_output 10 "restored keys" customers

log "a timer that has stopped"
later $((35 * 3600))
run_expect 0 quorate drift
later $((37 * 3600))
run_expect 0 misses_backups

log "latest is the newest backup that no restore has taken"
backup_at_hour 38
ctl m1 put /customers/1 wrong >/dev/null
for _ in 1 2; do
  run_expect 0 quorate restore -auto-approve -overwrite -prefix=/customers/ latest
  assert_output account "the value" ctl m1 get /customers/1 --print-value-only
done
run_expect 0 quorate backup verify latest
assert_contains "$OUT" "$BACKUP"

log "an interrupted restore is continued by its ID"
ctl m1 put /customers/11 late >/dev/null
in_background restore -auto-approve -bump-revision=1000 latest
kill -INT "$RUN"
run_ended 130
assert_contains "$(grep 'quorate .*restore' "$WORK/run")" "$BACKUP"
run_expect 0 quorate restore -auto-approve -bump-revision=1000 "$BACKUP"
assert_output 10 "restored keys" customers

log "a service that has stopped"
later $((40 * 3600))
start_service service -every=10m
wait_for 60 "the service's backup" grep "is verified" "$WORK/service.log"
stop_service
run_expect 0 quorate drift
later $((41 * 3600))
run_expect 0 misses_backups
