#!/usr/bin/env bash
# With encrypt_to, no file on the controller has the cluster's data after a command, even one that was killed or refused. A block that
# another writer of the bucket adds to the change log is noticed.
# suite: full
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support members recover follow store

start_store
"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
use_members_spec leftovers 3.5.37 'settings = { quota-backend-bytes = 10000000 }'
age-keygen -o "$WORK/key" 2>/dev/null
set_backup "to = \"$STORE_URL/backups\"" "encrypt_to = [\"$(age-keygen -y "$WORK/key")\"]" 'log_interval = "100ms"'
declare_members m1
run_expect 0 quorate apply -auto-approve
ctl m1 put /password value-of-a-secret >/dev/null
plain_files() { grep -rlaF value-of-a-secret "$SPEC/.quorate" 2>/dev/null || true; }
has_plain_files() { [[ -n $(plain_files) ]]; }
has_no_plain_files() { ! has_plain_files; }

log "a spec with a backup block needs a backup"
run_expect 2 quorate drift -json
assert_eq "$(json "$WORK/OUT" '[.drift.findings[].check] | join(" ")')" backup-recent "the findings"

log "a backup is killed, with its whole process group, while it has a plain copy"
setsid "$QUORATE" -chdir="$SPEC" backup >"$WORK/killed" 2>&1 &
backup=$!
until [[ -n $(find "$SPEC/.quorate/scratch" -name db 2>/dev/null) ]]; do
  kill -0 $backup || fail "the backup has ended before its test restore was seen: $(<"$WORK/killed")"
done
kill -STOP $backup
has_plain_files || fail "the backup has no plain copy"
kill -KILL -- -$backup
wait_for 10 "the plain copy is gone" has_no_plain_files

log "a restore of keys is refused for the quota, and finishes after a compaction"
"$LOAD" fill "$(endpoint m1)" --batch=1 --value-size=200000 --prefix=/big/ --keys=28 >/dev/null
ctl m1 put /big/password value-of-a-secret >/dev/null
before=$(revision)
ctl m1 del --prefix /big/ >/dev/null
run_expect 1 quorate restore -prefix=/big/ "-to-revision=$before" -auto-approve
assert_contains "$OUT$ERR" "defrag -compact"
assert_no_output "plain files after the refusal" plain_files
ctl m1 compact --physical "$(revision)" >/dev/null
ctl m1 defrag >/dev/null
run_expect 0 quorate restore -prefix=/big/ "-to-revision=$before" -auto-approve "-age-key=$WORK/key"
assert_eq "$(ctl m1 get --prefix /big/ -w json --keys-only | jq .count)" 29 "the restored keys"
ctl m1 del --prefix /big/ >/dev/null

log "the log of the cluster's own recorder is proved"
start_service own -follow
ctl m1 put owner own >/dev/null
log_reaches "$(revision)"
stop_service
last_own=$(revision)
export_log() { rm -f "$WORK/exported.db" && quorate backup export "-age-key=$WORK/key" "-out=$WORK/exported.db" "$@"; }
run_expect 0 export_log -to-time=latest
assert_not_contains "$OUT$ERR" "nothing proves who wrote the change log"

log "a writer of the bucket without the state continues it"
fresh_checkout stranger
ctl m1 put owner stranger >/dev/null
from stranger start_service stranger -follow
log_reaches "$(revision)"
stop_service
run_expect 1 export_log -to-time=latest
assert_contains "$(tr -s ' \n' ' ' <<<"$ERR")" "-to-revision=$last_own"
run_expect 2 quorate drift -json
assert_contains "$(json "$WORK/OUT" '.drift.findings[] | select(.check == "log-current") | tostring')" "recorder that the state knows"
run_expect 0 export_log "-to-revision=$last_own"
run_expect 0 export_log -to-time=latest -allow-unsigned
assert_no_output "plain files at the end" plain_files
