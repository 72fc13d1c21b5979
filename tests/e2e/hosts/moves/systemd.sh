#!/usr/bin/env bash
# Moves the data of a sandboxed unit to another disk: wrong targets, a failed start, a boot without the disk, and a full disk.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support containers moves maintenance pages
accept data-not-durable

refuses() {
  declare_data_dir "$1"
  plan_refused data-dir-as-declared "$2"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
start_lab 3
lab_etcd 3.5.37 --config env --user etcd --unit-line ProtectSystem=strict --unit-line ReadWritePaths=/var/lib/etcd --unit-line ProtectHome=yes
import_lab moves
add_to_cluster "release { url = \"file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz\" }"
for host in h1 h2 h3; do add_disk "$host" /mnt/fast; done
lab_etcdctl put kept yes

log "wrong targets"
on_host h1 'set -e; cd /mnt; mkdir -p small frozen absent used/photos other/member/snap; mkdir -m 700 private
  mount -t tmpfs -o size=20m none small; mount -t tmpfs -o ro none frozen; echo "/dev/sdz /mnt/absent/ ext4 nofail,noauto" >>/etc/fstab'
refuses /mnt/small/etcd "too small"
refuses /mnt/frozen/etcd "read-only"
refuses /mnt/absent/etcd "is not mounted"
refuses /mnt/used "it contains photos"
refuses /mnt/other "already holds the data"
refuses /mnt/private/etcd "cannot enter /mnt/private"
refuses /home/etcd ProtectHome
sed -i 's/"rewrite"/"keep"/' "$SPEC/cluster.hcl"
refuses /mnt/fast/etcd 'settings = "rewrite"'
sed -i 's/"keep"/"rewrite"/' "$SPEC/cluster.hcl"

start_writer moves "$ENDPOINTS"
for moment in Pre Post; do
  log "a member whose ExecStart$moment fails there goes back"
  each_lab_host on_host_first "mkdir -p /etc/systemd/system/etcd.service.d && cd \$_ &&
    printf '[Service]\nExecStart$moment=/bin/sh -c \"! grep -q /mnt/fast /etc/default/etcd\"\n' >picky.conf && systemctl daemon-reload"
  run_expect 1 quorate apply -auto-approve
  assert_contains "$OUT$ERR" "rolled back"
  each_lab_host assert_runs_in /var/lib/etcd /var/lib/etcd/member/wal
  each_lab_host on_host_first 'test ! -e /mnt/fast/etcd/member && cd /etc/systemd/system && rm etcd.service.d/picky.conf &&
    { grep -r /mnt/fast etcd.service*; test $? = 1; } && systemctl daemon-reload'
done

log "members whose turn has not come do not need the new disk"
kill_at intent backup apply
assert_not_printed /mnt/fast each_lab_host on_host_first 'systemctl cat etcd'
declare_data_dir /var/lib/etcd
apply_spec
declare_data_dir /mnt/fast/etcd

log "the move"
run_expect 0 "${IN_NET[@]}" "$QUORATE" -chdir="$SPEC" plan
page_shows how-to/move-data "quorate plan" "$HOW_TO_APPLY" "$UNMARKED_STEPS" '/^  ~ data     of h2/,+7'
apply_spec
assert_contains "$APPLIED" "at /mnt/fast,"
each_lab_host assert_runs_in /mnt/fast/etcd /mnt/fast/etcd/member/wal
assert_no_output "files of another owner" on_host h1 'find /mnt/fast/etcd ! -user etcd'
stop_writer moves
run_expect 0 quorate drift

log "the old directory is not needed, and the member does not start without its disk"
on_host h1 'rmdir /var/lib/etcd && systemctl stop etcd && umount /mnt/fast && systemctl start etcd'
assert_runs_in /mnt/fast/etcd /mnt/fast/etcd/member/wal h1
on_host h1 'sed -i.kept /fast/d /etc/fstab && sync'
"$TESTS/lab/power" h1 cycle
wait_for 60 "h1 has booted" on_host h1 true
on_host h1 'chown etcd /mnt/fast && ! systemctl start etcd && test ! -e /mnt/fast/etcd'
run_expect 1 quorate apply -auto-approve -replace=h1
assert_contains "$OUT$ERR" "needs a disk at /mnt/fast"
assert_eq "$(lab_etcdctl member list | wc -l)" 3 "members"
on_host h1 'mv /etc/fstab.kept /etc/fstab && systemctl daemon-reload && systemctl start etcd'

log "all disks are full, one is read-only, and all members down"
each_lab_host on_host_first 'mkdir /mnt/tight && mount -t tmpfs -o size=300m none /mnt/tight'
declare_data_dir /mnt/tight
apply_spec
assert_contains "$APPLIED" "is in memory"
each_lab_host on_host_first 'systemctl stop etcd; rm -f /mnt/tight/member/wal/*.tmp; cat /dev/zero >/mnt/tight/filler; true'
run_expect 2 quorate status
assert_contains "$OUT" "set data_dir of h1"
on_host h2 mount -o remount,ro /mnt/tight
declare_data_dir /var/lib/etcd
apply_spec
each_lab_host assert_runs_in /var/lib/etcd /var/lib/etcd/member/wal

log "the WAL, and a replacement afterwards"
declare_wal_dir /mnt/fast/log/wal
apply_spec
run_expect 0 quorate apply -auto-approve -replace=h2
each_lab_host assert_runs_in /var/lib/etcd /mnt/fast/log/wal
declare_wal_dir
apply_spec
each_lab_host assert_runs_in /var/lib/etcd /var/lib/etcd/member/wal
assert_eq "$(lab_etcdctl get kept --print-value-only)" yes
