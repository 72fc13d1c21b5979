#!/usr/bin/env bash
# One apply removes a member, moves the others, turns on TLS, changes a setting, upgrades and enables authentication. The old
# addresses are then removed as the run has printed, except for the last, whose early removal `status` must explain.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance certificates containers urls
accept endpoints-replaced

start_lab 4
lab_etcd 3.5.37 --config file --user etcd
"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
import_lab all "-release=file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz"
run_expect 0 quorate cert init
ENDPOINTS=${ENDPOINTS%,*}
moved=${ENDPOINTS//0.1/0.2}
interface=$(on_host h1 "ip -o -4 address show to 10.77.0.11 | cut -d' ' -f2")
for n in 1 2 3; do
  on_host "h$n" "sysctl -qw net.ipv4.conf.$interface.promote_secondaries=1 && ip address add 10.77.0.2$n/24 dev $interface"
  sed -i "s/^10.77.0.1$n,/10.77.0.2$n,&/" "$LAB_DIR/known_hosts"
done
start_writer all "$ENDPOINTS,$moved" --user app:s3cret

log "every kind of change"
sed -i 's/^  member "h4" {$/&\n    state = "absent"/; s/^  version = .*/  version = "3.6.18"\n  settings = { snapshot-count = 5000 }/' \
  "$SPEC/cluster.hcl"
declare_moved h1 h2 h3
declare_ca ca 'tls = "optional"'
declare_block client 'user = "quorate"' 'password = "s3cret-admin"'
declare_block auth 'role "app" {' 'permission "readwrite" { prefix = "quorate-writer" }' '}' \
  'user "app" {' 'password = "s3cret"' 'roles = ["app"]' '}'
show_plan
assert_eq "$(grep -o '^ *stage [0-9] of 6: [A-Za-z ]*' <<<"$OUT" | sed 's/.*: //; s/ *$//' | paste -sd,)" \
  "members,addresses,TLS beside HTTP,TLS for peers,version,users and roles" "the stages"
assert_eq "$(grep -c 'point of no return' <<<"$OUT")" 1 "points of no return"
assert_contains "$OUT" "+ peer-transport-security.cert-file:"
assert_not_contains "$OUT" again
converge
assert_contains "$APPLIED" "remove each old address only while its member is stopped"
ENDPOINTS=$moved CURL_TLS=(--user quorate:s3cret-admin)
assert_eq "$(listed peerURLs)" "$(sed 's/http:/https:/g; s/2379/2380/g' <<<"$moved")" "the peer URLs"
assert_eq "$(lab_etcdctl endpoint status -w json | jq -r '[.[].Status.version] | unique[]')" 3.6.18 "the versions"
assert_contains "$(on_host h2 'cat /etc/etcd/*.y*ml')" "snapshot-count: 5000"
run_expect 0 quorate drift

# on_moved N COMMAND
on_moved() { "${IN_NET[@]}" ssh -F "$LAB_DIR/ssh_config" "10.77.0.2$1" "$2" </dev/null; }

log "the old addresses go away"
for n in 1 2; do
  on_moved "$n" "systemctl stop etcd && ip address del 10.77.0.1$n/24 dev $interface"
  converge
done
stop_writer all

log "one goes away too early"
lab_etcdctl move-leader "$(lab_etcdctl member list | awk -F, '/ h1,/ { print $1 }')" >/dev/null
# etcd may open new streams after 5 s and recover. This rule keeps it on its old connections, and leaves other users alone.
uid=$(on_moved 3 'id -u etcd')
no_new_streams="uidrange $uid-$uid dport 2380 prohibit"
on_moved 3 "ip rule add $no_new_streams && ip address del 10.77.0.13/24 dev $interface"
has_cause() { { quorate status -json || true; } | jq -e '.status.causes[0] | .kind == "source-address-removed" and .members == ["h3"]'; }
wait_for 60 "status names the cause" has_cause
on_moved 3 "ip rule del $no_new_streams && systemctl restart etcd"
wait_for 60 "the cluster is healthy" quorate status
