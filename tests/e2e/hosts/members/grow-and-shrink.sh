#!/usr/bin/env bash
# Takes an adopted cluster from 3 to 5 to 3 members and replaces one, under a writing client. New members get the
# layout of the existing ones.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support lab-members
accept initial-cluster-outdated

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
start_lab 5
lab_etcd 3.5.37 --config env --user etcd --binary /opt/etcd/etcd --data /srv/etcd --hosts "h1 h2 h3"
add_drop_in() {
  on_host "$1" "mkdir /etc/systemd/system/etcd.service.d && systemctl daemon-reload &&
    printf '[Service]\nSyslogIdentifier=etcd-$1\nOOMScoreAdjust=100\n' >/etc/systemd/system/etcd.service.d/local.conf &&
    systemctl daemon-reload"
}
each_lab_host add_drop_in
use_lab_spec env adopt 'release = "3.5.37"' 'soak = "0s"' 'verify = "hash"'
start_writer all "$ENDPOINTS,http://10.77.0.14:2379,http://10.77.0.15:2379" --api v3

log "an adopted cluster is not destroyed"
run_expect 1 quorate destroy -auto-approve
assert_contains "$OUT$ERR" "the spec adopts this cluster"

log "a peer port that rejects connections"
declare_host h4
declare_host h5
# h2 delivers these connections to itself, where nothing listens, so they are reset as by a firewall.
on_host h2 'ip rule add to 10.77.0.14 dport 2380 lookup 100 && ip route add local 10.77.0.14 dev lo table 100'
run_expect 1 quorate apply -auto-approve
assert_contains "$OUT$ERR" "the host of h2 cannot reach http://10.77.0.14:2380"
assert_not_contains "$OUT$ERR" "the host of h1 cannot reach"
assert_not_contains "$(cat "$(journal)")" joined-cluster
on_host h2 'ip rule del lookup 100'

log "3 to 5"
change
assert_contains "$APPLIED" "unit file, copied from h1"
assert_contains "$APPLIED" ETCD_NAME=h5
for host in h4 h5; do
  assert_unit "$host" "active enabled"
  assert_eq "$(on_host "$host" cat /etc/systemd/system/etcd.service)" "$(on_host h1 cat /etc/systemd/system/etcd.service)" "the unit"
  assert_eq "$(on_host "$host" systemctl show -p SyslogIdentifier --value etcd)" "etcd-$host" "the drop-in"
  assert_contains "$(on_host "$host" cat /etc/default/etcd)" ETCD_INITIAL_CLUSTER_STATE=existing
  assert_eq "$(on_host "$host" stat -c %U /srv/etcd/member)" etcd "the owner of the data"
done

log "5 to 3"
declare_absent h1
declare_absent h4
change
assert_unit h1 "inactive disabled"
assert_unit h4 "inactive disabled"

log "a replacement"
on_host h2 'systemctl stop etcd && rm -r /srv/etcd/member'
change -replace=h2
assert_eq "$(on_host h2 /opt/etcd/etcdctl member list | awk -F', ' '$6 == "false" { print $3 }' | sort | xargs)" "h2 h3 h5" voters
stop_writer all
clear_hosts

log "an instance of a template unit, with flags"
lab_etcd 3.5.37 --unit etcd@HOST.service --hosts "h1 h2 h3"
on_host h1 'sed -i s/--name=h1/--name=%i/ /etc/systemd/system/etcd@.service && systemctl daemon-reload'
use_lab_spec template adopt 'release = "3.5.37"' 'soak = "0s"' 'verify = "hash"'
declare_host h4
sed -i 's/member "\(h.\)" { address = \(.*\) }/member "\1" {\n    address = \2\n    unit    = "etcd@\1.service"\n  }/' "$SPEC/cluster.hcl"
change
assert_unit h4 "active enabled" etcd@h4
assert_contains "$(on_host h4 systemctl cat etcd@h4)" "installed by somebody else"

log "a unit that cannot be copied"
on_host h1 'echo "# the password is in the vault" >>/etc/systemd/system/etcd@.service && systemctl daemon-reload'
sed -i '$i\  member "h5" { address = "10.77.0.15" }' "$SPEC/cluster.hcl"
run_expect 0 quorate plan
assert_contains "$OUT" "h5: it gets quorate's own unit"
