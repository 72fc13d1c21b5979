#!/usr/bin/env bash
# Tests backups with a local state: encrypted in a directory, and plain in a bucket. Each has v2 and v3 data, and
# is restored.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support s3
accept locks-go-back revisions-go-back

all_data() { data_v2 "$(endpoint m1)" && data_v3; }
# restores ARG...: changes the data, and checks that the restore brings it back.
restores() {
  etcdctl3 put data/later x >/dev/null
  run_expect 0 quorate restore -auto-approve "$@"
  assert_eq "$(all_data)" "$data" "the restored data"
}
take() {
  run_expect 0 quorate backup -json
  json "$WORK/OUT" 'select(.type == "backup") | .backup.dir'
}

start_s3
"$TESTS/fixtures/release-dir" "$RELEASES" 3.2.32
use_process_spec local 'release = "3.2.32"' 'keep = 1'
run_expect 0 quorate apply -auto-approve
put_data_v2 "$(endpoint m1)"
put_data_v3
data=$(all_data)

log "encrypted in a directory"
age-keygen -o "$WORK/key" 2>/dev/null
set_backup 'to = "vault"' "encrypt_to = [\"$(age-keygen -y "$WORK/key")\"]"
take >/dev/null
dir=$(take)
assert_eq "$(find "$SPEC/vault" -type f -printf '%f\n' | LC_ALL=C sort | xargs)" \
  ".gitignore manifest.json manifest.json.sha256 setup.json setup.json.age snapshot.db.age v2.tar.gz.age" "the files after pruning"
assert_no_match "plaintext on the controller" -rl 'v3 value' "$SPEC/vault" "$SPEC/.quorate"
age-keygen -o "$WORK/other-key" 2>/dev/null
run_expect 1 quorate backup verify all -age-key="$WORK/other-key"
assert_contains "$OUT" "The key does not fit 1 backup."
assert_not_contains "$OUT" BAD
cp -r "$dir" "$WORK/copy"
printf 12345678 | dd of="$WORK/copy/snapshot.db.age" bs=1 seek=100000 conv=notrunc status=none
run_expect 1 quorate backup verify "$WORK/copy"
assert_contains "$OUT" "snapshot.db.age: damaged"
run_expect 1 quorate restore -auto-approve -age-key="$WORK/key" "$WORK/copy"
assert_contains "$ERR" "snapshot.db.age: damaged"
restores -age-key=<(cat "$WORK/key") "$(basename "$dir")"

log "plain in a bucket, in several parts"
for i in $(seq 20); do head -c 700000 /dev/urandom | base64 | etcdctl3 put "bulk/$i" >/dev/null; done
set_backup 'to = "s3://quorate/my backups"' "endpoint = \"$S3_ENDPOINT\""
take >/dev/null
url=$(take)
assert_eq "$(s3_keys quorate | sed "s|^my backups/test/${url##*/}/||" | xargs)" \
  "manifest.json manifest.json.sha256 setup.json snapshot.db v2.tar.gz" "the objects after pruning"
restores "$url"
assert_eq "$(etcdctl3 get --keys-only --prefix bulk/ | grep -c .)" 20 "restored large keys"

log "no member is stopped without a stored backup"
"$TESTS/fixtures/release-dir" "$RELEASES" 3.2.32 3.3.27
before=$(running)
AWS_ACCESS_KEY_ID=reader run_expect 1 quorate apply -auto-approve -var release=3.3.27
assert_contains "$OUT$ERR" "the store denied access"
assert_eq "$(running)" "$before" "processes after a failed upload"
