#!/usr/bin/env bash
# A backup that 82c32f8b has compressed, encrypted and signed is verified and restored, and only with its own keys.
# suite: default
. "$(dirname "$0")/../../../prelude.sh"
use_support identity s3

recorded=$TESTS/compat/82c32f8b/signed
age_key=-age-key=$recorded/identity.txt
# trust PUBLIC_KEY_FILE
trust() { set_backup "signed_by = [\"$(xargs <"$1")\"]"; }

"$TESTS/fixtures/release-dir" "$RELEASES" "$IDENTITY_VERSION"
mkdir "$WORK/recorded"
tar -C "$WORK/recorded" -xzf "$recorded/state.tar.gz"
STORE=$WORK/recorded/.quorate/backups
backup=$(basename "$STORE"/2*)
assert_file "$STORE/$backup/snapshot.db.zst.age"
# The new checkout has no record of the backup, so only the signature shows its origin.
declare_cluster released test

log "another signing key"
ssh-keygen -q -t ed25519 -N '' -C '' -f "$WORK/other"
trust "$WORK/other.pub"
run_expect 1 quorate backup verify "$age_key" "$backup"
assert_contains "$OUT$ERR" "is not signed by a key in signed_by"
run_expect 1 quorate restore -as-copy -auto-approve "$age_key" "$backup"
assert_contains "$OUT$ERR" "is not signed by a key in signed_by"
assert_no_output "processes after the refusal" running

log "its own keys"
trust "$recorded/signing-key.pub"
run_expect 0 quorate backup verify -json "$age_key" "$backup"
assert_eq "$(json "$WORK/OUT" '[.backups[].decrypted] | @csv')" true "decrypted backups"
run_expect 0 quorate restore -as-copy -auto-approve "$age_key" "$backup"
assert_eq "$(m1 get /key --print-value-only)" signed "the restored value"
