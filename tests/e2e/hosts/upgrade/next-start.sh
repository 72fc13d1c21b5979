#!/usr/bin/env bash
# Members that run well, but that other tools have left unable to come through their next start.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support containers

processes() { each_lab_host on_host_first 'systemctl show -p MainPID etcd'; }

# is_critical RULE: `status` and `drift` report the rule, and a restart is refused before any member stops.
is_critical() {
  local before
  before=$(processes)
  run_expect 2 quorate drift -json
  assert_contains "$OUT" "\"check\":\"$1\""
  run_expect 2 quorate status
  run_expect 1 quorate restart -auto-approve
  assert_eq "$(processes)" "$before" "the members' processes"
}

# restart_as_advised: follows the cure of a replaced CA, as a program would.
restart_as_advised() {
  local host
  run_expect 2 quorate status -json
  assert_eq "$(jq -c '.status.causes | map([.kind, (.cures[0].steps[] | .action, .members)])' <<<"$OUT")" \
    '[["ca-not-loaded","restart",["h1","h2","h3"]]]' "the causes"
  for host in h1 h2 h3; do on_host "$host" 'systemctl restart --no-block etcd'; done
  wait_for 40 "the cluster is well" quorate status
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.6.18
start_lab 3 --tls
lab_etcd 3.6.18 --config flags --tls --user etcd
import_lab next
add_to_cluster "release { url = \"file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz\" }"

log "a playbook replaces the peers' CA and certificates, and restarts nothing"
"$TESTS/tools/pki" "$WORK/pki" h1:10.77.0.11 h2:10.77.0.12 h3:10.77.0.13
for host in h1 h2 h3; do
  cp "$WORK/pki/ca.crt" "$WORK/pki/$host/new-ca.crt"
  tar -C "$WORK/pki/$host" --mtime=yesterday -cf - new-ca.crt peer.crt peer.key |
    on_host "$host" 'cd /etc/etcd/pki && tar -xf - && cat new-ca.crt >>ca.crt && chown etcd: ./*'
done
is_critical ca-at-next-start
assert_contains "$ERR" "loaded at the start"
run_expect 2 quorate status
assert_contains "$OUT" "tolerates no further failure"
restart_as_advised
lab_etcdctl endpoint health

log "Ansible writes back an option that this version rejects"
on_host h2 'cd /etc/systemd/system && sed -i -e "1i # Ansible managed" -e "s,^ExecStart=/usr/local/bin/etcd,& --enable-v2=false," etcd.service &&
  systemctl daemon-reload'
sed -i 's/settings *= "rewrite"/settings = "keep"/' "$SPEC/cluster.hcl"
run_expect 2 quorate drift -json
assert_contains "$OUT" '"check":"options-at-next-start"'
run_expect 1 quorate apply -auto-approve
assert_contains "$ERR" "(option-removed)"
sed -i 's/settings = "keep"/settings = "rewrite"/' "$SPEC/cluster.hcl"
run_expect 0 quorate apply -auto-approve
assert_contains "$OUT" "Ansible manages"
run_expect 0 on_host h2 'systemctl restart etcd'
wait_for 20 "the cluster is well" quorate status

log "a proxy for the next start, and then for the process"
on_host h3 'mkdir -p /etc/systemd/system/etcd.service.d &&
  printf "[Service]\nEnvironment=HTTPS_PROXY=http://127.0.0.1:9\n" >/etc/systemd/system/etcd.service.d/proxy.conf && systemctl daemon-reload'
is_critical proxy-spares-peers
on_host h3 'systemctl restart --no-block etcd'
names_running_proxy() {
  quorate status >"$WORK/status" 2>&1 || true
  tr -s ' \n' ' ' <"$WORK/status" | grep -E 'its proxy does not reach|HTTPS_PROXY diverts'
}
wait_for 20 "status names the proxy" names_running_proxy
on_host h3 'echo Environment=NO_PROXY=10.77.0.0/24 >>/etc/systemd/system/etcd.service.d/proxy.conf && systemctl daemon-reload && systemctl restart etcd'
wait_for 20 "the cluster is well" quorate status

log "a playbook replaces every CA and certificate, so that the members also reject quorate"
"$TESTS/tools/pki" "$WORK/third" h1:10.77.0.11 h2:10.77.0.12 h3:10.77.0.13
# A file that changes within seconds of a start counts as loaded.
sleep 4
for host in h1 h2 h3; do
  tar -cf - -C "$WORK/third" ca.crt -C "$WORK/third/$host" {server,peer}.{crt,key} |
    on_host "$host" 'cd /etc/etcd/pki && tar -xf - && chown etcd: ./*'
done
run_expect 2 quorate status
assert_contains "$OUT" "cannot be checked"
restart_as_advised
"${IN_NET[@]}" curl -fsS -m 5 --cacert "$WORK/third/ca.crt" --cert "$WORK/third/client.crt" --key "$WORK/third/client.key" \
  https://10.77.0.11:2379/v3/kv/put -d '{"key": "YQ==", "value": "YQ=="}'
