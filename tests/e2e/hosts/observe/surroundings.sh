#!/usr/bin/env bash
# What a restart would inherit from systemd is found before the first stop, and a failing unit below a member is named.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support containers

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
start_lab 3
lab_etcd 3.5.37
use_lab_spec below adopt 'release = "3.5.37"' 'soak = "0s"'
lab_etcdctl put kept value
first_cause() { json "$WORK/OUT" ".status.causes[0] | $1"; }

log "a proxy that the members would inherit"
pids=$(each_lab_host on_host_first 'pgrep -x etcd')
each_lab_host on_host_first 'systemctl set-environment HTTP_PROXY=http://user:hush@127.0.0.1:9'
run_expect 1 quorate restart -auto-approve
assert_contains "$OUT$ERR" proxy-spares-peers
assert_contains "$OUT$ERR" NO_PROXY
assert_not_contains "$OUT$ERR" hush
assert_eq "$(each_lab_host on_host_first 'pgrep -x etcd')" "$pids" "the processes"
each_lab_host on_host_first 'systemctl set-environment NO_PROXY=10.77.0.0/24'

log "a unit that the member requires"
on_host h3 "cd /etc/systemd/system && mkdir -p $UNIT.d &&
  printf '[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/ls /etc/disk.key\n' >unlock.service &&
  printf '[Unit]\nRequires=unlock.service\nAfter=unlock.service\n' >$UNIT.d/unlock.conf &&
  systemctl daemon-reload && systemctl stop $UNIT && ! systemctl start $UNIT"
run_expect 2 quorate status -json
assert_eq "$(first_cause .kind)" runner-fails "the cause"
assert_contains "$(first_cause '.evidence[0]')" "unlock.service fails"
run_expect 1 quorate plan -replace=h3
assert_contains "$OUT$ERR" unlock.service
on_host h3 'touch /etc/disk.key && systemctl start unlock'
run_expect 0 quorate apply -auto-approve
run_expect 0 quorate apply -refresh-only -auto-approve
run_expect 0 quorate plan -detailed-exitcode
lab_etcdctl endpoint health

log "a list with spaces or on several lines is not taken for a change"
on_host h3 "cat >/etc/systemd/system/$UNIT.d/proxy.conf" <<'UNIT'
[Service]
Environment="NO_PROXY=localhost, 10.77.0.0/24"
EnvironmentFile=/etc/proxy.env
UNIT
on_host h3 "cat >/etc/proxy.env && systemctl daemon-reload && systemctl restart $UNIT" <<'FILE'
no_proxy=localhost\
,10.77.0.0/24
FILE
wait_for 60 "the members serve" lab_etcdctl endpoint health
run_expect 0 quorate restart -dry-run
assert_not_contains "$OUT" "h3: its next start"
on_host h3 "rm /etc/systemd/system/$UNIT.d/proxy.conf && systemctl daemon-reload"

log "a unit that conflicts with the member's"
on_host h3 "systemd-run --unit rival -p Conflicts=$UNIT -p After=$UNIT sleep infinity"
run_expect 2 quorate status -json
assert_contains "$(first_cause '.evidence[0]')" "rival.service conflicts"
on_host h3 systemctl stop rival
apply_spec

log "all members have restarted with the proxy"
each_lab_host on_host_first "systemctl unset-environment NO_PROXY && systemctl stop $UNIT"
each_lab_host on_host_first "systemctl --no-block start $UNIT"
run_expect 2 quorate status -json
assert_contains "$(first_cause '.cures[0].steps[0].text')" _PROXY
each_lab_host on_host_first "systemctl unset-environment HTTP_PROXY && systemctl --no-block restart $UNIT"
wait_for 60 "the members serve" lab_etcdctl endpoint health
assert_contains "$(lab_etcdctl get kept)" value
