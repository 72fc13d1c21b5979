#!/usr/bin/env bash
# Repairs adopted systemd members whose start would fail, or fails although its trial passed.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
start_lab 3
lab_etcd 3.5.37 --config file --user etcd
use_lab_spec adopted adopt 'release = "3.5.37"'

drop_in() { on_host "$1" "mkdir -p /etc/systemd/system/etcd.service.d && cat >/etc/systemd/system/etcd.service.d/test.conf && systemctl daemon-reload"; }
lose_data() { on_host "$1" 'systemctl stop etcd && rm -r /var/lib/etcd'; }
is_whole() {
  local host
  run_expect 0 quorate plan -detailed-exitcode
  for host in h1 h2 h3; do
    assert_eq "$(host_etcdctl "$host" get key --print-value-only)" value "the key on $host"
    assert_no_output "leftovers" on_host "$host" 'find /run/systemd/system /var/lib -name "*quorate-trial*" -o -name "*quorate-joining*"'
  done
}
host_etcdctl h1 put key value

log "a member that would not start stays in the member list"
listed=$(host_etcdctl h1 member list)
lose_data h2
printf '[Service]\nLimitFSIZE=1M\n' | drop_in h2
run_expect 1 quorate apply -auto-approve -replace=h2
assert_contains "$OUT$ERR" "h2 exits in a trial start"
assert_contains "$OUT$ERR" "file too large"
assert_eq "$(host_etcdctl h1 member list)" "$listed" "the member list"

log "a start that fails after its trial is reported with etcd's fatal line"
printf '[Service]\nRestart=always\nRestartSec=0\nStartLimitInterval=0\nExecStartPre=/bin/mkdir -p /var/lib/etcd/member/snap/db\n' | drop_in h2
run_expect 1 quorate apply -auto-approve -replace=h2
assert_contains "$OUT$ERR" "h2 exits at startup"
assert_contains "$OUT$ERR" "is a directory"
drop_in h2 </dev/null

log "a kill as soon as the options to join are written"
in_background apply -auto-approve -replace=h2
on_host h2 'timeout 90 sh -c "until test -e /run/systemd/system/etcd.service.d/zz-quorate-joining.conf; do sleep 0.01; done"'
kill -9 "$RUN"
wait "$RUN" 2>/dev/null || true
wait_for 30 "h2 is unlocked" on_host h2 flock -n /run/quorate/etcd.service.lock true
run_expect 0 quorate apply -auto-approve -replace=h2
is_whole

log "a unit that starts etcd through a shell"
printf '[Service]\nExecStart=\nExecStart=/bin/bash -c "GOMAXPROCS=2 /usr/local/bin/etcd --config-file=%s"\n' \
  "$(on_host h3 'echo /etc/etcd/*.y*ml')" | drop_in h3
on_host h3 systemctl restart etcd
run_expect 0 quorate apply -auto-approve -replace=h3
is_whole

log "a forced start that fails is undone"
lose_data h2
on_host h1 systemctl stop etcd
printf '[Service]\nExecStartPre=/bin/false\n' | drop_in h1
run_expect 1 quorate recover -from=h1 -auto-approve -accept=quorum-has-data
assert_contains "$OUT$ERR" "keep their data, and h3 started again"
assert_eq "$(on_host h1 systemctl is-enabled etcd) $(on_host h3 systemctl is-enabled etcd)" "enabled enabled"
on_host h3 pidof etcd
drop_in h1 </dev/null
on_host h1 systemctl start etcd
wait_for 20 "the old members have quorum again" host_etcdctl h3 get key
run_expect 0 quorate apply -auto-approve -replace=h2
is_whole
