#!/usr/bin/env bash
# Hosts with unusual paths: the unit is named by its alias and logs to a file, the data directory is a link, and the WAL
# has its own small disk. The plan detects what will not fit, and the reason for a failed start is read from the log
# file.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

ON_START='echo "2026-01-02 03:04:05.678901 E | odd: nobody expects this" >&2'
# Stops systemd from starting 3.2 while /etc/no-3.2 exists.
UNWANTED='test ! -e /etc/no-3.2 || ! /usr/local/bin/etcd --version | grep -q "Version: 3.2" || { echo "E | odd: not on this host" >&2; exit 1; }'

is_healthy() { "${IN_NET[@]}" curl -fsS -m 2 "http://10.77.0.1${1#h}:2379/health" | grep true; }

move() {
  on_host "$1" "systemctl stop etcd.service && mkdir -p /srv/wal && mount -t tmpfs -o size=$2 wal /srv/wal &&
    mv /var/lib/etcd /srv/data && mv /srv/data/member/wal /srv/wal/etcd && ln -s /srv/data /var/lib/etcd &&
    sed -i 's|^ExecStart=.*etcd |&--wal-dir=/srv/wal/etcd |' /etc/systemd/system/etcd.service && touch /etc/no-3.2 &&
    ln -s etcd.service /etc/systemd/system/etcd2.service && systemctl daemon-reload && systemctl start etcd.service"
  wait_for 30 "$1 is healthy" is_healthy "$1"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
start_lab 3
# Without max-snapshots=0, etcd lists its snapshots every 30 seconds, and exits if a mount hides them.
lab_etcd 3.1.20 --set max-snapshots=0 --unit-line "StandardError=append:/var/log/etcd.log" \
  --unit-line "ExecStartPre=/bin/sh -c '$ON_START'" \
  --unit-line "ExecStartPre=/bin/sh -c '$UNWANTED'"
use_lab_spec odd adopt 'soak = "0s"' 'verify = "hash"'
sed -i 's/runtime "systemd" { adopt = true }/runtime "systemd" {\n    unit  = "etcd2"\n    adopt = true\n  }/' "$SPEC/cluster.hcl"

log "a WAL disk that is too small for a copy"
move h1 500M
move h2 500M
move h3 200M
refused 3.2.32 disk-rollback-point "free on the file system of /srv/wal/etcd" "a copy of /srv/wal/etcd"
on_host h3 mount -o remount,size=500M /srv/wal

log "a new binary that does not start"
# systemd stops these units with etcd, and would leave them down.
needs() { # UNIT REQUIRED-UNIT
  printf '[Unit]\nRequires=%s\nAfter=%s\n[Service]\nExecStart=/bin/sleep 99999\n' "$2" "$2" |
    on_host "$host" "cat >/etc/systemd/system/$1 && systemctl start $1"
}
for host in h1 h2 h3; do
  needs needs-etcd.service etcd.service
  needs needs-that.service needs-etcd.service
done
both_run() {
  wait_for 30 "the dependent units are running on $1" on_host "$1" 'systemctl is-active needs-etcd.service && systemctl is-active needs-that.service'
}
run_expect 2 quorate plan -detailed-exitcode -var release=3.2.32
assert_contains "$OUT" \
  "h1, h2 and h3: needs-etcd.service, needs-that.service stop with etcd.service, and are restarted after it"
assert_contains "$OUT" "copy its data and /srv/wal/etcd ("
assert_not_contains "$OUT" "copy its data and /srv/wal/etcd (0 B"
run_expect 1 quorate apply -auto-approve -var release=3.2.32
assert_contains "$OUT$ERR" "E | odd: not on this host"
lab_at_version 3.1.20

for host in h1 h2 h3; do on_host "$host" rm /etc/no-3.2; done

log "a disk mounted over the data of a running member"
run_expect 0 quorate plan -var release=3.2.32
source=$(grep -oE 'backup +from h[123]' <<<"$OUT" | head -n 1)
on_host "${source##* }" mount -t tmpfs -o size=200M none /srv/data
run_expect 1 quorate apply -auto-approve -var release=3.2.32
# etcd may panic on a snapshot request now.
assert_contains "$OUT$ERR" "No snapshot was requested"
for host in h1 h2 h3; do on_host "$host" mountpoint -q /srv/data || on_host "$host" mount -t tmpfs -o size=200M none /srv/data; done
on_host "${source##* }" umount --lazy /srv/data
run_expect 1 quorate apply -auto-approve -var release=3.2.32
assert_contains "$OUT$ERR" "the member is running, but /var/lib/etcd no longer contains its data; the member was not stopped"
for host in h1 h2 h3; do on_host "$host" "! mountpoint -q /srv/data || umount --lazy /srv/data"; done
ENDPOINTS=$(tr , '\n' <<<"$ENDPOINTS" | grep -vF "10.77.0.1${source: -1}:" | paste -sd,) lab_at_version 3.1.20
# The backup's source had its data, so it is upgraded if its turn came first.
run_expect 0 quorate apply -auto-approve -var release=3.1.20
lab_at_version 3.1.20

log "a watchdog that restarts a stopped member"
for host in h1 h2 h3; do
  on_host "$host" 'systemd-run -q --unit=dog sh -c "while sleep 0.02; do systemctl is-active -q etcd.service || systemctl start etcd.service; done"'
done
run_expect 1 quorate apply -auto-approve -var release=3.2.32
assert_contains "$OUT$ERR" "find out what started it (a watchdog"
for host in h1 h2 h3; do
  on_host "$host" systemctl stop dog.service
  both_run "$host"
done
lab_at_version 3.1.20

log "a service that is still starting when etcd is stopped"
on_host h2 'printf "[Unit]\nRequires=etcd.service\n[Service]\nType=notify\nTimeoutStartSec=0\nExecStart=/bin/sleep 99999\n" \
  >/etc/systemd/system/slow.service && systemctl start --no-block slow.service'

log "the new binary is allowed to start"
run_expect 0 quorate apply -auto-approve -var release=3.2.32
assert_contains "$OUT" "odd: nobody expects this"
lab_at_version 3.2.32

for host in h1 h2 h3; do both_run "$host"; done
assert_eq "$(on_host h2 systemctl show -p ActiveState --value slow.service)" activating "the service that was starting"

log "a unit that is changed externally"
run_expect 0 quorate drift -var release=3.2.32
# systemd does not notice a unit's first drop-in until it is reloaded.
on_host h3 'mkdir /etc/systemd/system/etcd.service.d && printf "[Service]\nUser=nosuch\n" >/etc/systemd/system/etcd.service.d/x.conf'
on_host h1 "sed -i s/LimitNOFILE=.*/LimitNOFILE=1024/ /etc/systemd/system/etcd.service && systemctl daemon-reload"
run_expect 2 quorate drift -var release=3.2.32
assert_contains "$OUT" "h1 on 10.77.0.11: unit-unchanged (warning)"
assert_contains "$OUT" "h3 on 10.77.0.13: unit-reloaded"
# shellcheck disable=SC2016 # a name that systemd prints in quotes
on_host h3 'cd /etc/systemd/system/etcd.service.d && mv x.conf /etc/x && ln -s /etc/x "a b\$.conf" && systemctl daemon-reload'
run_expect 2 quorate drift -var release=3.2.32
assert_contains "$OUT" "h3 on 10.77.0.13: unit-unchanged"
assert_contains "$OUT" "+User=nosuch"
assert_not_contains "$OUT" ": unit-reloaded"
