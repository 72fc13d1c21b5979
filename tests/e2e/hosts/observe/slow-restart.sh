#!/usr/bin/env bash
# `status` names the cause of a crash while systemd is already restarting the unit, and has forgotten its exit status.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support containers

start_lab 3 --containers
lab_install containers 3.5.37 podman,docker,docker
import_lab slow

# start_once HOST: starts the unit, whose automatic restart then stays in ExecStartPre.
start_once() {
  on_host "$1" 'cd /etc/systemd/system && mkdir -p etcd.service.d && cat >etcd.service.d/slow.conf' <<'UNIT'
[Service]
ExecStartPre=/bin/sh -c 'mkdir /run/started || exec sleep 600'
TimeoutStartSec=600
Restart=always
RestartSec=1
UNIT
  on_host "$1" 'rm -rf /run/started && systemctl daemon-reload && systemctl --no-block start etcd'
}
# assert_cause HOST KIND
assert_cause() {
  wait_for 30 "$1 is in its restart" on_host "$1" 'systemctl status etcd | grep "sleep 600$"'
  run_expect 2 quorate status -json
  assert_eq "$(json "$WORK/OUT" '[.status.causes[].kind] | join(" ")')" "$2" "the causes with $1 down"
}

db=$DATA/member/snap/db
for host in h1 h2; do
  on_host "$host" "systemctl stop etcd && cp $db /root/db && truncate -s 9000 $db"
  start_once "$host"
  assert_cause "$host" database-damaged

  log "once $host is repaired, that crash does not explain a later kill"
  on_host "$host" "systemctl stop etcd && cp /root/db $db"
  start_once "$host"
  wait_for 30 "$host serves" quorate status
  # shellcheck disable=SC2016 # the host expands it
  on_host "$host" 'kill -9 $(pidof etcd)'
  assert_cause "$host" stopped
  on_host "$host" 'systemctl stop etcd'
  start_once "$host"
  wait_for 30 "$host serves" quorate status
done
