#!/usr/bin/env bash
# A rollback and a restore are interrupted, and the hosts boot without their data disks, so the members form an empty
# cluster in the mount points. Neither operation may finish in that state, and both finish once the disks are back.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
accept revisions-go-back

url=http://10.77.0.11:2379

# shellcheck disable=SC2153 # from etcd.env
onto_a_disk() { on_host "$1" "systemctl stop $UNIT && mv $DATA /srv/disk && mkdir $DATA && mount --bind /srv/disk $DATA && systemctl start --no-block $UNIT"; }
# Simulates a reboot.
without_its_disk() { on_host "$1" "systemctl stop $UNIT; umount -l $DATA && systemctl reset-failed; systemctl start --no-block $UNIT"; }
with_its_disk() { on_host "$1" "systemctl stop $UNIT; rm -rf $DATA/member && mount --bind /srv/disk $DATA"; }
is_healthy() { "${IN_NET[@]}" curl -fsS -m 2 "$url/health" | grep true; }
# grep exits with 2 if a process ends during the search.
no_script_runs() { exits_with '1|2' on_host "$1" 'grep -qsxE "[0-9a-f]{24}" -z /proc/[0-9]*/cmdline'; }

# interrupt_and_resume COUNT EFFECT ARG...: kills the run after COUNT outcomes of EFFECT. The rerun must be refused without the
# disks, and finish with them.
interrupt_and_resume() {
  local lines=$1 effect=$2 host
  shift 2
  in_background "$@"
  journal_reaches "$RUN" "$lines" "$(entry_of outcome "$effect")"
  kill -9 "$RUN"
  wait "$RUN" 2>/dev/null || true
  for host in h1 h2 h3; do wait_for 30 "the scripts on $host have exited" no_script_runs "$host"; done
  each_lab_host without_its_disk
  wait_for 30 "an empty cluster is serving" is_healthy
  run_expect 1 quorate "$@"
  assert_contains "$OUT$ERR" member-has-data
  assert_contains "$OUT$ERR" "a disk was mounted at $DATA when run"
  each_lab_host with_its_disk
  run_expect 0 quorate "$@"
  lab_at_version 3.1.20
  assert_eq "$(data_v2 "$url")" "$data" "the data after $1"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
start_lab 3
lab_etcd 3.1.20
each_lab_host onto_a_disk
wait_for 30 "the cluster is serving from its disks" is_healthy
lab_at_version 3.1.20
use_lab_spec disks adopt 'soak = "0s"'
put_data_v2 "$url"
data=$(data_v2 "$url")
apply 3.2.32
backups=("$SPEC"/.quorate/backups/2*/)

log "a rollback"
interrupt_and_resume 3 replace-data rollback -points -auto-approve -var release=3.2.32

log "a restore"
interrupt_and_resume 1 replace-data restore -auto-approve -var release=3.1.20 "${backups[0]%/}"
