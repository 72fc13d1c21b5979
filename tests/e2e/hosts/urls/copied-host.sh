#!/usr/bin/env bash
# The host at a member's new address has a copy of it. The member list changes only once the original has stopped and the copy is
# current, and it is restored if the member then does not start.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support containers urls

start_lab 4
lab_etcd 3.6.18 --hosts "h1 h2 h3"
"$TESTS/fixtures/release-dir" "$RELEASES" 3.6.18
import_lab moved "-release=file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz"
run_expect 0 quorate restart -auto-approve -member=h3
old_urls=$(listed peerURLs)
copy_to_h4() {
  on_host h3 'systemctl stop etcd && tar -cP /usr/local/bin/etcd* /etc/systemd/system/etcd.service /var/lib/etcd*' |
    on_host h4 'rm -rf /var/lib/etcd && tar -xP && systemctl daemon-reload'
}
refused_with() {
  run_expect 1 quorate apply -auto-approve
  assert_contains "$ERR" "(member-has-moved)"
  assert_contains "$(tr -s ' \n' ' ' <<<"$ERR")" "$1"
  assert_eq "$(listed peerURLs)" "$old_urls" "the peer URLs"
}

log "the original still runs"
copy_to_h4
on_host h3 systemctl start etcd
sed -i s/10.77.0.13/10.77.0.14/ "$SPEC/cluster.hcl"
wait_for 30 "the cluster is healthy" lab_etcdctl endpoint health
refused_with "still runs at 10.77.0.13"

log "the copy was given its new URLs by hand, and keeps crashing"
on_host h4 'sed -i s/10.77.0.13/10.77.0.14/g /etc/systemd/system/etcd.service && mkdir /etc/systemd/system/etcd.service.d &&
  printf "[Service]\nRestart=always\nRestartSec=1\nEnvironment=ETCD_ELECTION_TIMEOUT=1\n" >/etc/systemd/system/etcd.service.d/gate.conf &&
  systemctl daemon-reload && systemctl --no-block start etcd'
refused_with "still runs at 10.77.0.13"
on_host h4 'systemctl stop etcd && rm -r /etc/systemd/system/etcd.service.d && sed -i s/10.77.0.14/10.77.0.13/g /etc/systemd/system/etcd.service &&
  systemctl daemon-reload'

log "it has stopped, but has got further than its copy"
host_etcdctl h3 put fruit apple >/dev/null
leader=$(host_etcdctl h1 endpoint status -w json | jq '.[0].Status | .leader == .header.member_id')
[[ $leader == true ]] || lab_etcdctl move-leader "$(lab_etcdctl member list | awk -F', ' '$3 == "h1" { print $1 }')"
host_etcdctl h3 put fruit apple >/dev/null
on_host h3 systemctl stop etcd
ENDPOINTS=${ENDPOINTS%,*}
refused_with "raft entries that h3 has acknowledged"

log "the copy is current, but does not start"
copy_to_h4
on_host h4 'mkdir -p /etc/systemd/system/etcd.service.d && printf "[Service]\nRestart=always\nExecStartPre=/usr/bin/test -e /root/may-start\n" >/etc/systemd/system/etcd.service.d/gate.conf &&
  systemctl daemon-reload'
run_expect 1 quorate apply -auto-approve
assert_contains "$OUT$ERR" "the member list has h3 at http://10.77.0.13:2380 again"
assert_eq "$(listed peerURLs)" "$old_urls" "the peer URLs after the failure"
assert_fails 1 "the copy keeps trying to start" on_host h4 'systemctl show -P ActiveState etcd | grep -x -e active -e activating'

log "the same command finishes"
on_host h4 touch /root/may-start
run_expect 0 quorate apply -auto-approve
assert_eq "$(listed peerURLs)" "${old_urls/10.77.0.13/10.77.0.14}" "the peer URLs"
assert_eq "$(host_etcdctl h4 get fruit --print-value-only)" apple "the key on the new host"
