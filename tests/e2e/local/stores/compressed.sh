#!/usr/bin/env bash
# Compressed backups in a directory and, encrypted, in a store. Then the compressed snapshots of other tools.
# suite: full
# needs: go micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support store

new_backup() {
  run_expect 0 quorate backup -json
  BACKUP=$(json "$WORK/OUT" 'select(.type == "backup") | .backup.id')
}
restores() { # ARG...
  etcdctl3 put data/marker changed >/dev/null
  run_expect 0 quorate restore -auto-approve "$@"
  assert_eq "$(etcdctl3 get --print-value-only data/marker)" original "the value from $*"
}

start_store
"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
etcdutl=$("$TESTS/fixtures/get" 3.5.37)/etcdutl
use_process_spec compressed 'release = "3.5.37"' 'members = ["m1"]' 'soak = "0s"'
run_expect 0 quorate apply -auto-approve
for key in {1..5}; do seq 100000 | etcdctl3 put "large/$key" >/dev/null; done
etcdctl3 put data/marker original >/dev/null

log "in a directory"
set_backup 'compress = true'
new_backup
local_backup=$BACKUP dir=$SPEC/.quorate/backups/$BACKUP
assert_eq "$(cd "$dir" && echo snapshot*)" snapshot.db.zst "the backup's files"
zstd -qd "$dir/snapshot.db.zst" -o "$WORK/snapshot.db"
"$etcdutl" snapshot restore "$WORK/snapshot.db" --data-dir "$WORK/by-hand" >/dev/null 2>&1 || fail "etcdutl refuses what zstd has unpacked"
assert_at_most "$(stat -c %s "$dir/snapshot.db.zst")" "$(($(stat -c %s "$WORK/snapshot.db") / 2))" "its size"
run_expect 0 quorate backup verify all
restores "$BACKUP"

log "damage is found"
cp -r "$dir" "$WORK/damaged"
printf 'damage' | dd of="$WORK/damaged/snapshot.db.zst" bs=1 seek=5000 conv=notrunc status=none
run_expect 1 quorate backup verify "$WORK/damaged"
assert_contains "$OUT" "snapshot.db.zst: damaged"

log "encrypted, in a store"
age-keygen -o "$SPEC/key.txt" 2>/dev/null
use_shared_state
set_backup 'compress = true' "encrypt_to = [\"$(age-keygen -y "$SPEC/key.txt")\"]"
run_expect 0 quorate state migrate
new_backup
for id in "$local_backup" "$BACKUP"; do
  object "quorate/team/backups/test/$id/snapshot.db.zst.age" -o "$WORK/stored"
  age -d -i "$SPEC/key.txt" "$WORK/stored" | zstd -qdf -o "$WORK/unpacked"
  grep -q data/marker "$WORK/unpacked" || fail "age and zstd do not open backup $id"
done
run_expect 0 quorate backup verify all
run_expect 0 quorate backup verify -age-key=key.txt all
restores -age-key=key.txt "$BACKUP"
assert_no_output "plain files that are left" find "$SPEC/.quorate/scratch" -type f

log "the files of other tools"
mkdir -p "$WORK/rke/backup" "$WORK/rke/etc/kubernetes"
cp "$WORK/snapshot.db" "$WORK/rke/backup/nightly"
echo '{}' >"$WORK/rke/etc/kubernetes/nightly.rkestate"
(cd "$WORK/rke" && zip -qr ../rke.zip etc backup)
gzip -k "$WORK/snapshot.db"
zstd -q "$WORK/snapshot.db"
zstd -q --long=28 <"$WORK/snapshot.db" >"$WORK/long.zst"
packed=(rke.zip snapshot.db.gz snapshot.db.zst long.zst)
go run "$TESTS/tools/go-compress.go" "$WORK/snapshot.db"
packed+=(snapshot.db.zlib snapshot.db.Z)
for file in "${packed[@]}"; do
  run_expect 0 quorate backup verify "$WORK/$file"
  head -c -100 "$WORK/$file" >"$WORK/truncated"
  run_expect 1 quorate backup verify "$WORK/truncated"
  assert_contains "$OUT" "cannot be unpacked"
done
quorate doctor -verbose "-backup=$WORK/snapshot.db.gz" >"$WORK/doctor" || [[ $? == 2 ]]
assert_contains "$(<"$WORK/doctor")" "large/"
restores "$WORK/rke.zip"

log "backups of this format's first commit"
mkdir "$WORK/recorded"
tar -C "$WORK/recorded" -xzf "$TESTS/compat/compressed/backups.tar.gz"
for recorded in "$WORK"/recorded/2*; do
  run_expect 0 quorate backup verify "-age-key=$TESTS/compat/ed257fed/identity.txt" "$recorded"
done
