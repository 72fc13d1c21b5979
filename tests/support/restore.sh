# shellcheck shell=bash
# Shared helpers for the restore tests: take a backup, write after it, and check that each member matches the backup.
# Source it after tests/support/lib.sh.

# backup_now VERSION: takes a backup, and sets $BACKUP to its id and $BACKUP_DIR to its directory.
backup_now() {
  run_expect 0 quorate backup -json -var "release=$1"
  BACKUP_DIR=$(jq -r 'select(.type == "backup") | .backup.dir' "$WORK/OUT")
  BACKUP=${BACKUP_DIR##*/}
  assert_matches_schema "$BACKUP_DIR/manifest.json"
}

# restore VERSION [OPTION...]: restores $BACKUP. It must succeed and leave no changes pending.
# shellcheck disable=SC2034 # RESTORED is for the caller
restore() {
  run_expect 0 quorate restore -auto-approve -var "release=$1" "${@:2}" "$BACKUP"
  RESTORED=$OUT
  note_done "restore to $1: "
  assert_no_changes "$1"
  no_markers
}

no_markers() {
  local found
  found=$(find "$SPEC/members" -maxdepth 2 \( -name '*.quorate-replacing*' -o -name '*.quorate-in-*' -o -name '*.quorate-restoring-*' \))
  assert_empty "$found" "files left next to the data"
  assert_no_output "files left in scratch" find "$SPEC/.quorate/scratch" -mindepth 1
  assert_no_output "archives left in restores" find "$SPEC/.quorate" -path "$SPEC/.quorate/restores/*"
}

# Prints every v3 key of one member, from its local data.
own_v3() {
  ETCDCTL_API=3 "$("$TESTS/fixtures/get" 3.2.32)/etcdctl" --endpoints "$(endpoint "$1")" get '' --prefix --consistency=s -w json |
    jq -cS '[.kvs // [] | .[] | [.key, .value, .create_revision, .mod_revision, .version, .lease // 0]]'
}
own_v2() {
  curl -fsS -m 5 "$(endpoint "$1")/v2/keys/?recursive=true&sorted=true" | jq -cS '[.. | select(.key? and (.dir | not)) | [.key, .value]]'
}
cluster_id() { curl -fsS -m 2 "$(endpoint "$1")/v2/members" -D - -o /dev/null | tr -d '\r' | sed -n 's/^X-Etcd-Cluster-Id: //Ip'; }
cluster_id3() { ETCDCTL_API=3 "$("$TESTS/fixtures/get" 3.2.32)/etcdctl" --endpoints "$(endpoint "$1")" endpoint status -w json | jq -r '.[0].Status.header.cluster_id'; }

# write_after_v3, write_after_v2: make changes that a restore has to undo.
write_after_v3() {
  etcdctl3 put data/1 overwritten >/dev/null
  etcdctl3 del data/2 >/dev/null
  local i
  for i in $(seq 20); do etcdctl3 put "after/$i" x >/dev/null; done
}
write_after_v2() {
  local i
  curl -fsS -m 5 -o /dev/null -X PUT -d value=overwritten "$(endpoint m1)/v2/keys/data/dir%201/key"
  curl -fsS -m 5 -o /dev/null -X DELETE "$(endpoint m1)/v2/keys/data/dir%202/key"
  for i in $(seq 20); do curl -fsS -m 5 -o /dev/null -X PUT -d value=x "$(endpoint m1)/v2/keys/after/$i"; done
}

# assert_matches_backup V3 V2: checks that each member has exactly this data. Pass `-` to skip an API.
assert_matches_backup() {
  local member
  for member in m1 m2 m3; do
    [[ $1 == - ]] || assert_eq "$(own_v3 "$member")" "$1" "v3 keys of $member"
    [[ $2 == - ]] || assert_eq "$(own_v2 "$member")" "$2" "v2 keys of $member"
  done
}

# Checks that the replaced data was kept next to the data directory.
assert_old_data_kept() {
  local member
  for member in m1 m2 m3; do
    [[ -n $(find "$SPEC/members/$member" -maxdepth 1 -path '*/data.quorate-replaced-*' -type d | head -n 1) ]] ||
      fail "the old data of $member was not kept"
  done
}

# held_in_staging ARG...: starts that restore in the background, and holds it once each member's data is restored beside the
# old, before any member stops. `release_staging` lets it go on.
held_in_staging() {
  mkdir -p "$WORK/holding"
  cat >"$WORK/holding/mv" <<SCRIPT
#!/bin/sh
for path; do :; done
if [ "\${path##*/}" = db ] && [ -e "$WORK/held" ]; then
  echo \$\$ >>"$WORK/held"
  while [ -e "$WORK/held" ]; do sleep 0.1; done
fi
exec $(type -P mv) "\$@"
SCRIPT
  chmod +x "$WORK/holding/mv"
  : >"$WORK/held"
  on_exit release_staging
  PATH=$WORK/holding:$PATH in_background "$@" -auto-approve
  wait_for 120 "the data of three members is restored" awk 'END { exit NR < 3 }' "$WORK/held"
}
release_staging() { rm -f "$WORK/held"; }
