#!/usr/bin/env bash
# Restores a whole cluster from a backup: with v3 keys, v2 keys or both, and to the version from before an upgrade.
# suite: nightly both_of_3_1
# suite: nightly both_of_3_4
# suite: nightly v2_of 2.1.1 2.2.5
# suite: nightly v2_of 2.2.5 2.3.8
# suite: nightly v3_of 3.2.32
# suite: nightly v3_of 3.5.37
# suite: nightly v3_of 3.6.18
# suite: nightly both_of_3_5
. "$(dirname "$0")/../../../prelude.sh"
use_support restore
accept locks-go-back revisions-go-back

# restored VERSION V3 V2: checks the version, that the data matches the backup, and that the old data was moved aside.
restored() {
  local member
  for member in m1 m2 m3; do
    assert_eq "$(curl -fsS -m 2 "$(endpoint "$member")/version" | text_field etcdserver)" "$1" "version of $member"
  done
  assert_matches_backup "$2" "$3"
  assert_old_data_kept
}

both_of_3_1() {
  use_process_spec both
  apply 3.1.20
  put_data_v3
  put_data_v2 "$(endpoint m1)"
  local v3 v2 id
  v3=$(own_v3 m1) v2=$(own_v2 m1) id=$(cluster_id3 m1)
  backup_now 3.1.20
  write_after_v3
  write_after_v2
  restore 3.1.20
  restored 3.1.20 "$v3" "$v2"
  assert_ne "$(cluster_id3 m1)" "$id" "the restored cluster has the old cluster id"
  assert_contains "$RESTORED" "matches the backup"
  assert_contains "$RESTORED" "restore-loses-writes"

  log "restore the same backup again, by path, over the restored data"
  write_after_v2
  BACKUP=$BACKUP_DIR restore 3.1.20
  restored 3.1.20 "$v3" "$v2"

  log "back to 3.1.20 after an upgrade to 3.2.32"
  apply 3.2.32
  write_after_v3
  restore 3.1.20
  restored 3.1.20 "$v3" "$v2"
  # Upgrade again, because a restored cluster must behave like any other.
  apply 3.2.32
}

# The backup uses the target version's tools, which write a different WAL from those of 3.1.
both_of_3_4() {
  use_process_spec both_of_3_4 'settings = { enable-v2 = "true" }'
  apply 3.4.23
  put_data_v3
  put_data_v2 "$(endpoint m1)"
  local v3 v2
  v3=$(own_v3 m1) v2=$(own_v2 m1)
  backup_now 3.5.37
  write_after_v3
  write_after_v2
  restore 3.4.23
  restored 3.4.23 "$v3" "$v2"
}

# Here the first member keeps the ID of the one that was backed up.
both_of_3_5() {
  use_process_spec both_of_3_5 'settings = { enable-v2 = "true" }'
  apply 3.5.37
  put_data_v3
  put_data_v2 "$(endpoint m1)"
  local v3 v2
  v3=$(own_v3 m1)
  v2=$(own_v2 m1)
  backup_now 3.5.37
  write_after_v3
  write_after_v2
  restore 3.5.37
  restored 3.5.37 "$v3" "$v2"
}

v3_of() {
  local version=$1 writer=w${1//./_}
  use_process_spec "v3-$version"
  apply "$version"
  put_data_v3
  local v3
  v3=$(own_v3 m1)
  backup_now "$version"
  write_after_v3
  # The client keeps writing during and after the restore.
  start_writer "$writer" "$(endpoints)" --api v3
  restore "$version"
  stop_writer "$writer" 1
  local member
  for member in m1 m2 m3; do
    assert_eq "$(own_v3 "$member" | jq -cS '[.[] | select(.[0] | @base64d | startswith("data/"))]')" \
      "$(jq -cS '[.[] | select(.[0] | @base64d | startswith("data/"))]' <<<"$v3")" "keys of $member"
    assert_eq "$(own_v3 "$member" | jq '[.[] | select(.[0] | @base64d | startswith("after/"))] | length')" 0 "later keys"
  done
  assert_old_data_kept
}

v2_of() {
  local version=$1 up=$2
  use_process_spec "v2-$version"
  apply "$version"
  put_data_v2 "$(endpoint m1)"
  local v2 id
  v2=$(own_v2 m1) id=$(cluster_id m1)
  # Back up with the target version's tools, as before a rung.
  backup_now "$up"
  write_after_v2
  restore "$version"
  restored "$version" - "$v2"
  assert_ne "$(cluster_id m1)" "$id" "the restored cluster has the old cluster id"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 2.1.1 2.2.5 2.3.8 3.1.20 3.2.32 3.4.23 3.5.37 3.6.18
"$@"
