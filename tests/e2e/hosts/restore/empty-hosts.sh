#!/usr/bin/env bash
# Loses the hosts and the state of an imported cluster with TLS and a WAL inside its data directory, and restores it at new addresses.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support containers rebuild
accept backup-unproved old-members-stopped

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
start_lab 4 --tls
lab_etcd 3.5.37 --tls --config env --user etcd --hosts "h1 h2" --set wal-dir=/var/lib/etcd/wal
import_lab prod "-release=file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz"
lab_etcdctl put kept yes
unit=$(on_host h1 systemctl cat etcd)
on_host h1 'printf "%s\n" MONITOR_LOGIN=hunter2 ETCDCTL_USER=root:hunter2 >>/etc/default/etcd'

log "a plain backup has no secret, and drift says what it lacks"
back_up
assert_no_match "a secret is stored in the clear" -rE 'hunter2|PRIVATE KEY' "$SPEC/.quorate" --exclude-dir=cache -l
run_expect 0 quorate drift
assert_contains "$OUT" "set include_keys = true"
cp -r "$SPEC/.quorate/backups/$BACKUP" "$WORK/plain"

log "with the keys"
ca=$(on_host h1 "sed -n 's/^ETCD_TRUSTED_CA_FILE=//p' /etc/default/etcd" | tr -d '"')
on_host h1 "cat >${ca%.*}.key" <"$LAB_DIR/pki/ca.key"
include_keys
on_host h1 'mkdir -m 700 /etc/kms && echo hunter2 >/etc/kms/token && truncate -s 2M /etc/kms/large'
sed -i '/include_keys/a include_files = ["/etc/kms"]' "$SPEC/cluster.hcl"
back_up
assert_contains "$OUT$ERR" "lacks /etc/kms/large"
on_host h1 rm /etc/kms/large
back_up
assert_no_match "a secret is stored in the clear" -rE 'hunter2|PRIVATE KEY' "$SPEC.store" -l
run_expect 0 quorate drift
assert_not_contains "$OUT" restore-possible

lose_host 1 3
lose_host 2 4
on_host h4 'cat >/opt/etcd && chmod +x /opt/etcd' <"$("$TESTS/fixtures/get" 3.5.37)/etcd"
on_host h4 systemd-run -u events /opt/etcd --data-dir=/var/lib/events --listen-peer-urls=http://127.0.0.1:3380 \
  --{listen,advertise}-client-urls=http://127.0.0.1:3379
run_expect 1 quorate restore -auto-approve "$WORK/plain"
assert_contains "$ERR" "the backup lacks the key"
run_expect 0 quorate restore -dry-run -age-key=key.txt "$BACKUP"
assert_contains "$OUT" "h1: the files that the backup records"
on_host h3 test ! -e /etc/default/etcd

log "the first attempt is killed after one member"
in_background restore -auto-approve -age-key=key.txt "$BACKUP"
wait_for 60 "h3 has the unit" on_host h3 test -e /etc/systemd/system/etcd.service
kill -KILL "$RUN"
wait "$RUN" || true
on_host h3 'test -d /var/lib/etcd/member || ! systemctl is-enabled etcd'
run_expect 0 quorate restore -auto-approve -lock-timeout=30s -age-key=key.txt "$BACKUP"
assert_rebuilt
assert_eq "$(on_host h3 systemctl cat etcd)" "$unit" "the unit"
on_host h3 'grep -q hunter2 /etc/default/etcd && pgrep -u etcd -x etcd && ls /var/lib/etcd/wal/*.wal && systemctl is-enabled etcd'
assert_no_match "a run has recorded a secret" -rE 'hunter2|PRIVATE KEY' "$SPEC/.quorate/runs" -l
assert_eq "$(on_host h3 stat -c %a /etc/kms)" 700 "the mode of a private directory"
on_host h4 systemctl is-active events

log "one WAL is on a disk of its own, and one behind a link"
each() { for host in h3 h4; do on_host "$host" "$1"; done; }
each 'systemctl stop etcd && mv /var/lib/etcd/wal /mnt/wal'
on_host h3 'mkdir /var/lib/etcd/wal && mount --bind /mnt/wal /var/lib/etcd/wal'
on_host h4 'ln -s /mnt/wal /var/lib/etcd/wal'
each 'systemctl --no-block start etcd'
wait_for 60 "the cluster serves" lab_etcdctl put kept no
run_expect 0 quorate restore -auto-approve -age-key=key.txt "$BACKUP"
assert_rebuilt
each 'ls /mnt/wal/*.wal'

log "no backup, and no member that starts"
lab_etcdctl put later yes
each 'systemctl stop etcd'
run_expect 1 quorate restore -auto-approve -from-hosts
assert_contains "$ERR" "has its WAL"
each 'rm /mnt/wal/*.wal'
rm -r "$SPEC.store"/* "$SPEC/.quorate"
run_expect 2 quorate status
assert_contains "$OUT" "restore -from-hosts"
run_expect 0 quorate restore -auto-approve -from-hosts
assert_eq "$(lab_etcdctl get later --print-value-only)" yes "a key that no backup had"
