#!/usr/bin/env bash
# Neither `prepare-stop` nor `restart` lets a member stop whose next start lacks a program, or access to its data.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support containers

start_lab 3
lab_etcd 3.5.37 --user etcd
"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
import_lab prod "-release=file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz"
drop_in=/etc/systemd/system/etcd.service.d/site.conf
set_unit() { on_host h3 "mkdir -p ${drop_in%/*} && printf '[Service]\n$1\n' >$drop_in && systemctl daemon-reload"; }

# is_kept PATH: the refusals name this file.
is_kept() {
  local before
  before=$(etcd_processes)
  run_expect 1 quorate prepare-stop h3
  assert_contains "$ERR" "(start-permitted)"
  assert_contains "$ERR" "$1"
  run_expect 1 quorate restart -auto-approve -member=h3
  assert_contains "$ERR" "(start-permitted)"
  assert_output "$before" "the members' processes" etcd_processes
}

log "a database that belongs to root"
on_host h3 "chown root $DATA/member/snap/db"
is_kept "$DATA/member/snap/db"
on_host h3 "chown etcd $DATA/member/snap/db"

log "a command before etcd whose program is missing"
set_unit ExecStartPre=/usr/local/bin/gone
is_kept /usr/local/bin/gone

log "a binary that not even root can run"
set_unit 'User=root\nExecStartPre=-/usr/local/bin/gone'
on_host h3 "systemctl restart etcd && chmod 644 $BINARY"
wait_for 30 "the cluster is healthy" lab_etcdctl endpoint health
is_kept "$BINARY"

log "a command whose failure systemd ignores is no obstacle"
on_host h3 "chmod 755 $BINARY"
run_expect 0 quorate prepare-stop h3
