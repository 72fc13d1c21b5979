#!/usr/bin/env bash
# A bucket gets no plain data unless the spec says so. Ordinary commands are refused. A repair, a restore and the services go on,
# and keep their data on the controller.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support members recover follow s3

# Prints the objects that are a plain snapshot, or have a plain block of the change log.
plain_objects() {
  local key
  for key in $(s3_keys quorate); do
    s3 "quorate/$key" -o "$WORK/object"
    if grep -qa hush "$WORK/object" || { [[ $key == *.seg ]] && has_plain_block; }; then echo "$key"; fi
  done
}
has_plain_block() {
  python3 -c '
import struct, sys
rest = open(sys.argv[1], "rb").read()
while rest:
    header, body = struct.unpack(">II", rest[8:16])
    if body and not rest[16 + header:].startswith(b"age-encryption"):
        sys.exit(0)
    rest = rest[16 + header + body + 32:]
sys.exit(1)' "$WORK/object"
}
withheld() { quorate backup list -json | jq -r '[.backups[] | select(.dir | contains("/withheld/"))] | last.id'; }
is_refused() {
  run_expect 1 quorate "$@"
  assert_contains "$OUT$ERR" encryption-chosen
}

start_s3
"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
use_members_spec plain 3.5.37 'verify = "hash"'
set_backup 'log_interval = "100ms"'
run_expect 0 quorate apply -auto-approve
start_service local -follow
log_reaches 1
ctl m1 put password hush-1 >/dev/null
log_reaches "$(revision)"
stop_service

log "a migration is refused, and with a key it leaves the plain log here"
use_s3_state
sed -i '/^encrypt = false/d' "$SPEC/cluster.hcl"
cp "$SPEC/cluster.hcl" "$WORK/undecided.hcl"
is_refused state migrate
assert_no_output "objects after a refusal" s3_keys quorate
age-keygen -o "$WORK/key" 2>/dev/null
encrypted=("encrypt_to = [\"$(age-keygen -y "$WORK/key")\"]" 'log_interval = "100ms"')
set_backup "${encrypted[@]}"
run_expect 0 quorate state migrate
assert_contains "$OUT" "the change log is not encrypted"
cp "$WORK/undecided.hcl" "$SPEC/cluster.hcl"

log "ordinary commands are refused"
before=$(running)
is_refused backup
is_refused restart -auto-approve
is_refused apply -auto-approve -replace=m3
assert_output "$before" "processes after the refusals" running
run_expect 2 quorate drift -json
assert_eq "$(json "$WORK/OUT" '.drift.findings[] | select(.check == "encryption-chosen") | .severity')" critical "the finding"

log "a repair goes on, and its backup can be restored"
lose_data m3
wait_for 30 "a write without m3" ctl m1 put elected yes
run_expect 0 quorate apply -auto-approve -replace=m3
ctl m1 del password >/dev/null
run_expect 0 quorate restore -auto-approve -bump-revision=1000 "$(withheld)"
assert_output hush-1 "the restored key" ctl m3 get password --print-value-only

log "the recorder goes on, and its log can be restored"
start_service undecided -follow
wait_for 120 "a base" grep "is verified" "$WORK/undecided.log"
ctl m1 put password hush-2 >/dev/null
log_reaches "$(revision)" 2
stop_service
ctl m1 del password >/dev/null
run_expect 0 quorate restore -auto-approve -key=password -to-time=latest
assert_output hush-2 "the key from the log" ctl m1 get password --print-value-only

log "with a key, the recorder begins a log that another machine can restore"
set_backup "${encrypted[@]}"
start_service encrypted -follow
wait_for 120 "a base" grep "is verified" "$WORK/encrypted.log"
ctl m1 put password hush-3 >/dev/null
fresh_checkout job
from job log_reaches "$(revision)"
stop_service
assert_no_output "plain data in the bucket" plain_objects

log "the spec allows plain data"
set_backup 'encrypt = false'
run_expect 0 quorate backup
assert_contains "$(plain_objects)" snapshot.db
