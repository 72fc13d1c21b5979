#!/usr/bin/env bash
# Restores when one member or all members are gone, and from a plain snapshot file with a revision bump. Also covers
# what is refused before anything is stopped.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support restore
accept locks-go-back revisions-go-back

lose() {
  local pid
  pid=$(pid_of "$1")
  if [[ -n $pid ]]; then
    stop_manually "$1" KILL
    # Wait for the supervisor to write the exit status before the directory is removed.
    wait_for 10 "the exit status of $1" test -s "$SPEC/members/$1/exit"
  fi
  rm -rf "${SPEC:?}/members/$1"
}

# refused_restore RULE-OR-TEXT [ARG...]: checks that the restore exits with 1, prints the text and changes no process.
refused_restore() {
  local word=$1 before
  shift
  before=$(running)
  run_expect 1 quorate restore -auto-approve "$@"
  assert_contains "$OUT$ERR" "$word"
  assert_output "$before" "processes after a refusal" running
  assert_no_output "files left next to the data" find "$SPEC/members" -maxdepth 2 -name '*.quorate-*'
}

use_process_spec fresh
"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.5.37 3.6.18
apply 3.1.20
put_data_v3
put_data_v2 "$(endpoint m1)"
v3=$(own_v3 m1) v2=$(own_v2 m1)
backup_now 3.1.20

log "refusals"
refused_restore "there is no backup nothing" -var release=3.1.20 nothing
refused_restore restore-known -var release=3.5.37 "$BACKUP"
refused_restore bump-revision-supported -var release=3.1.20 -bump-revision=1000 "$BACKUP"
cp -a "$BACKUP_DIR" "$WORK/damaged"
printf x | dd of="$WORK/damaged/snapshot.db" bs=1 seek=20000 conv=notrunc status=none
refused_restore "damaged" -var release=3.1.20 "$WORK/damaged"
refused_restore "does not match the checksum" -var release=3.1.20 "$WORK/damaged/snapshot.db"
run_expect 1 quorate backup verify "$WORK/damaged/snapshot.db"
run_expect 1 quorate restore -var release=3.1.20 "$BACKUP"
assert_contains "$ERR" "requires approval"

log "one member is gone"
lose m3
# It may have been the leader, and requests are dropped until there is a new one.
writes() { curl -fsS -m 2 -o /dev/null -X PUT -d value=x "$(endpoint m1)/v2/keys/after/0"; }
wait_for 60 "the other members accept writes" writes
write_after_v2
restore 3.1.20
assert_matches_backup "$v3" "$v2"

log "all members are gone"
for member in m1 m2 m3; do lose "$member"; done
restore 3.1.20
assert_matches_backup "$v3" "$v2"
"$TESTS/cluster/stop" "$SPEC"

log "3.5.37 with a WAL directory: all members are gone, then quorum is lost with one left"
use_process_spec fresh35 'settings = { wal-dir = "wal" }'
apply 3.5.37
put_data_v3
v3=$(own_v3 m1)
backup_now 3.5.37
for member in m1 m2 m3; do lose "$member"; done
restore 3.5.37
assert_matches_backup "$v3" -
lose m1
lose m2
restore 3.5.37
assert_matches_backup "$v3" -

log "a plain snapshot file with a revision bump, interrupted, and finished by its id alone"
etcdctl3 put /registry/pods/default/web pod >/dev/null
etcdctl3 put last deleted >/dev/null
revision=$(etcdctl3 del last -w json | jq .header.revision)
etcdctl3 compact --physical "$revision" >/dev/null
v3=$(own_v3 m1) file="$WORK/saved by hand/etcd.db"
mkdir "${file%/*}"
etcdctl_at "$(endpoint m1)" snapshot save "$file" >/dev/null 2>&1
run_expect 0 "$QUORATE" -chdir="${file%/*}" backup verify etcd.db
write_after_v3
in_background restore -auto-approve -var release=3.5.37 -bump-revision=1000 "$file"
journal_reaches "$RUN" 1 "$(entry_of outcome replace-data)"
kill -9 "$RUN"
run_ended 137
wait_for 60 "the scripts of the killed run have exited" scripts_exited
BACKUP=$(jq -r .source "$SPEC/members/m1/data.quorate-replacing")
restore 3.5.37
assert_contains "$RESTORED" "snapshot file of etcd 3.5"
assert_matches_backup "$v3" -
assert_eq "$(etcdctl3 get last -w json | jq .header.revision)" $((revision + 1000)) "the revision after the bump"
run_expect 1 etcdctl3 get last --rev "$revision"
assert_contains "$ERR" "has been compacted"
assert_eq "$(ls -A "${file%/*}")" etcd.db "files next to the snapshot"

# A backup from a newer minor version is not restored to an older one.
refused_down() {
  use_process_spec down
  apply 3.6.18
  put_data_v3
  backup_now 3.6.18
  refused_restore restore-known -var release=3.5.37 "$BACKUP"
  refused_restore restore-known -var release=3.5.37 "$BACKUP_DIR/snapshot.db"
}
"$TESTS/cluster/stop" "$SPEC"
log "from 3.6 to 3.5"
refused_down
