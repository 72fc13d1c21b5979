#!/usr/bin/env bash
# Follows the manual to get back the backups and the change log that were hidden or covered in a bucket with Object Lock.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support members recover follow s3
accept locks-go-back revisions-go-back

section=how-to/backups#get-back-deleted-or-overwritten-backups
take() {
  run_expect 0 quorate backup -json
  json "$WORK/OUT" 'select(.type == "backup") | .backup.id'
}
listed() { quorate backup list -json | jq -r '[.backups[].id] | sort | join(" ")'; }
# Runs the manual's rclone commands against this store, for the time $before_damage.
run_rclone_commands() {
  page_blocks "$section" sh | sed -e "s/PROVIDER=AWS/PROVIDER=Other/; s/2027-[^ ]*Z/$before_damage/; s|/prod\b|/test|" \
    -e "s|/var/backups|$WORK|" | PATH=$rclone_dir:$PATH RCLONE_CONFIG=$WORK/rclone.conf RCLONE_S3_ENDPOINT=$S3_ENDPOINT bash -e
}

start_s3
rclone_dir=$("$TESTS/fixtures/conda" rclone=1.73.3)
s3 etcd-backups -X PUT -H 'x-amz-bucket-object-lock-enabled: true'
s3 'etcd-backups?object-lock=' -X PUT --data-binary '<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>
  <Rule><DefaultRetention><Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>'
one_member versions 3.5.37 'verify = "hash"'
ssh-keygen -q -t ed25519 -N '' -f "$WORK/signing-key"
age-keygen -o "$WORK/age-key" 2>/dev/null
export QUORATE_SIGNING_KEY_FILE=$WORK/signing-key QUORATE_AGE_IDENTITY_FILE=$WORK/age-key
protected=("signed_by = [\"$(cut -d' ' -f1,2 "$WORK/signing-key.pub")\"]" "encrypt_to = [\"$(age-keygen -y "$WORK/age-key")\"]")
set_backup 'to = "s3://etcd-backups/platform"' 'log_interval = "500ms"' "${protected[@]}"

ctl m1 put key first
hidden=$(take)
start_service recorder -follow
log_reaches 2
ctl m1 put key second
covered=$(take)
ctl m1 put key 'only in the log'
log_reaches 4
stop_service
backups=$(listed)
# The store's times have whole seconds.
sleep 1.1
before_damage=$(date -u +%FT%TZ)
sleep 1.1

log "Object Lock lets a writer overwrite one backup, mark it as damaged, and delete all else"
for key in $(s3_keys etcd-backups); do
  if [[ $key == */$covered/* ]]; then s3 "etcd-backups/$key" -X PUT --data-binary other; else s3 "etcd-backups/$key" -X DELETE; fi
done
s3 "etcd-backups/platform/test/$covered/damaged" -X PUT --data-binary other
ctl m1 put key later
assert_output "" "the backups that are left" listed
run_expect 1 quorate restore -auto-approve latest

log "the copy has all of them"
run_expect 0 run_rclone_commands
assert_contains "$OUT" "$hidden/manifest"
assert_no_output "files that others can read" find "$WORK/recovered" -perm /077
set_backup "to = \"$WORK/recovered\"" "${protected[@]}"
assert_output "$backups" "the backups in the copy" listed
run_page "${section#how-to/}"
assert_output 'only in the log' "the key from the log" ctl m1 get key --print-value-only
run_expect 0 quorate restore -auto-approve "$covered"
assert_output second "the key from the covered backup" ctl m1 get key --print-value-only
run_expect 0 quorate restore -auto-approve "$hidden"
assert_output first "the key from the hidden backup" ctl m1 get key --print-value-only

log "backups go on under a new prefix"
set_backup 'to = "s3://etcd-backups/new"' "${protected[@]}"
next=$(take)
assert_output "$next" "the new backups" listed
