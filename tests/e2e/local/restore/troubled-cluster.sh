#!/usr/bin/env bash
# Restores backups of clusters that were in an abnormal state: one that had run out of space, and one in the middle of a
# downgrade. The restored cluster has left that state.
# suite: nightly
# needs: root
. "$(dirname "$0")/../../../prelude.sh"
use_support restore

full() {
  local value keys i
  use_process_spec full 'soak = "0s"' 'settings = { "quota-backend-bytes" = "4000000" }'
  apply 3.4.23
  value=$(head -c 30000 /dev/zero | tr '\0' x)
  for ((i = 0; i < 400; i++)); do
    etcdctl3 put "big/$i" "$value" >/dev/null 2>"$WORK/stderr" || break
  done
  grep "space exceeded" "$WORK/stderr" >/dev/null || fail "the cluster is not full after $i keys: $(<"$WORK/stderr")"
  keys=$(own_v3 m1)
  backup_now 3.4.23
  run_expect 0 quorate restore -auto-approve -var release=3.4.23 "$BACKUP"
  assert_contains "$OUT" "backup-holds-alarm"
  note_done "full: "
  assert_matches_backup "$keys" -
  no_markers
  etcdctl3 put after yes >/dev/null || fail "the restored cluster rejects writes"
}

during_a_downgrade() {
  local keys
  # The name contains "=", which env could mistake for an assignment.
  use_process_spec down=up 'soak = "0s"' 'hold_before = "no-return"'
  apply 3.6.18
  put_data_v3
  # The run pauses with etcd's downgrade enabled and some members on the older minor version.
  run_expect 0 quorate apply -auto-approve -var release=3.5.37
  assert_contains "$OUT" "Paused after"
  keys=$(own_v3 m1)
  backup_now 3.5.37
  run_expect 0 quorate restore -auto-approve -var release=3.6.18 "$BACKUP"
  assert_contains "$OUT" "records a downgrade in progress"
  note_done "during a downgrade: "
  at_version 3.6.18
  assert_matches_backup "$keys" -
  assert_no_changes 3.6.18
}

# A disk fills up after the restored data is staged. No member is left down.
a_disk_that_fills_up() {
  local keys
  use_process_spec disk
  apply 3.4.23
  # Members are created only in empty directories, so move m2 to its small disk afterward.
  stop_manually m2
  mv "$SPEC/members/m2" "$WORK/m2"
  mkdir "$SPEC/members/m2"
  mount -t tmpfs -o size=450m,mode=755 quorate-test "$SPEC/members/m2"
  on_exit umount "$SPEC/members/m2"
  cp -a "$WORK/m2/." "$SPEC/members/m2/"
  start_manually m2
  wait_for 20 "m2 responds" responds m2
  put_data_v3
  backup_now 3.4.23
  etcdctl3 put after/it x >/dev/null
  keys=$(own_v3 m1)
  held_in_staging restore -var release=3.4.23 "$BACKUP"
  # Leave 30 MB free.
  head -c "$(($(df --output=avail -B1 "$SPEC/members/m2" | tail -n 1) - 30000000))" /dev/zero >"$SPEC/members/m2/fill"
  release_staging
  run_ended 1
  assert_contains "$(<"$WORK/run")" "the member was not stopped"
  assert_eq "$(running | wc -l)" 3 "running members with a full disk"
  wait_for 30 "all members respond" all_respond
  assert_eq "$(own_v3 m1)" "$keys" "keys after the aborted restore"
  rm "$SPEC/members/m2/fill"
  restore 3.4.23
}
all_respond() { responds m1 && responds m2 && responds m3; }

# From a container, the members look stopped.
another_pid_namespace() {
  local inside=(unshare --pid --fork --mount-proc)
  use_process_spec hidden
  apply 3.5.37
  backup_now 3.5.37
  run_expect 1 "${inside[@]}" "$QUORATE" -chdir="$SPEC" restore -auto-approve -var release=3.5.37 "$BACKUP"
  assert_contains "$OUT$ERR" "another PID namespace"
  assert_no_output "data that was moved aside" find "$SPEC/members" -name '*.quorate-replaced-*'
  all_respond
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.4.23 3.5.37 3.6.18
for case in "${@:-full during_a_downgrade a_disk_that_fills_up another_pid_namespace}"; do
  for part in $case; do
    log "${part//_/ }"
    "$part"
    "$TESTS/cluster/stop" "$SPEC"
  done
done
