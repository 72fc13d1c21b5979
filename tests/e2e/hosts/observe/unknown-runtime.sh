#!/usr/bin/env bash
# Imports over SSH what quorate cannot control: an etcd inside another program, with the files and ports of k3s, and one that a
# supervisor starts. Then reaches the first through a port forward.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support containers rebuild

start_lab 3 --tls
etcd=$("$TESTS/fixtures/get" 3.5.37)/etcd
tls=/var/lib/rancher/k3s/server/tls/etcd

# As in k3s, the client port serves only gRPC, and HTTP is on a loopback port.
start_as_k3s() {
  local address=10.77.0.1${1#h}
  on_host "$1" "mkdir -p $tls && install /dev/stdin /usr/local/bin/k3s" <"$etcd"
  tar -cf - -C "$LAB_DIR/pki" ca.crt client.{crt,key} -C "$1" {server,peer}.{crt,key} | on_host "$1" "tar -C $tls -xf - && mv $tls/ca.crt $tls/server-ca.crt"
  on_host "$1" "systemd-run -q -u k3s /usr/local/bin/k3s --name=$1-5c1a7f --data-dir=/var/lib/rancher/k3s/server/db/etcd \
    --listen-client-urls=https://$address:2379,https://127.0.0.1:2379 --advertise-client-urls=https://$address:2379 \
    --listen-client-http-urls=https://127.0.0.1:2382 --listen-peer-urls=https://$address:2380 \
    --initial-advertise-peer-urls=https://$address:2380 --initial-cluster=$(for n in 1 2 3; do echo "h$n-5c1a7f=https://10.77.0.1$n:2380"; done | paste -sd,) \
    --cert-file=$tls/server.crt --key-file=$tls/server.key --trusted-ca-file=$tls/server-ca.crt --client-cert-auth \
    --peer-cert-file=$tls/peer.crt --peer-key-file=$tls/peer.key --peer-trusted-ca-file=$tls/server-ca.crt"
}
each_lab_host start_as_k3s
ENDPOINTS=https://10.77.0.11:2379
CURL_TLS=(--cacert "$LAB_DIR/pki/ca.crt" --cert "$LAB_DIR/pki/client.crt" --key "$LAB_DIR/pki/client.key")
wait_for 60 "the cluster accepts writes" lab_etcdctl put kept yes
"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
release="-release=file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz"

uses_the_api() {
  run_expect 0 quorate status
  run_expect 0 quorate drift
  doctor_reports
  run_expect 0 quorate backup
  lab_etcdctl del kept >/dev/null
  run_expect 0 quorate restore -key=kept -auto-approve "$(quorate backup list -json | jq -r '.backups[-1].id')"
  assert_eq "$(lab_etcdctl get --print-value-only kept)" yes "the restored key"
}

log "k3s"
import_lab k3s "$release"
assert_contains "$OUT" "k3s runs etcd"
assert_contains "$(<"$SPEC/cluster.hcl")" "$tls/client.crt"
assert_eq "$(grep -c '^  member ' "$SPEC/cluster.hcl")" 3 members
uses_the_api
run_expect 0 quorate defrag -auto-approve

log "the server's token"
token=/var/lib/rancher/k3s/server/token
on_host h1 "echo K10secret >$token"
lab_etcdctl put /registry/namespaces/default namespace
lab_etcdctl put /bootstrap/0123456789ab encrypted
back_up
run_expect 0 quorate drift
assert_contains "$OUT" "lacks the server token"
include_keys
back_up
run_expect 0 quorate drift
assert_not_contains "$OUT" restore-possible
assert_no_match "the token is stored in the clear" -r K10secret "$SPEC.store" -l
run_expect 0 quorate backup export -age-key=key.txt -out=snapshot.db -files=files "$BACKUP"
assert_eq "$(<"$SPEC/files/h1-5c1a7f$token")" K10secret "the exported token"

log "a port forward, with the client ports closed to this machine"
close_port() { on_host "$1" "ip rule add to 10.77.0.1 ipproto 6 sport 2379 prohibit"; }
each_lab_host close_port
"${IN_NET[@]}" ssh -F "$LAB_DIR/ssh_config" -N -L 12379:127.0.0.1:2379 h2 &
on_exit stop_child $!
ENDPOINTS=https://127.0.0.1:12379 SPEC=$WORK/forward
wait_for 20 "the forward works" lab_etcdctl get kept
mkdir "$SPEC"
run_expect 0 quorate import "$release" "${CURL_TLS[@]}" "$ENDPOINTS"
assert_contains "$(<"$SPEC/cluster.hcl")" "endpoint = \"$ENDPOINTS\""
# The forwarded port has no metrics.
run_expect 2 quorate drift
assert_contains "$OUT" "3 checks are unknown"
add_to_cluster 'drift { ignore_unknown = ["quota-room", "cluster-version-follows", "leader-stable"] }'
uses_the_api

log "an etcd that a supervisor starts"
on_host h1 "systemctl stop k3s && mv /usr/local/bin/k3s /usr/local/bin/etcd && rm -r /var/lib/rancher &&
  systemd-run -q -u supervisor /bin/sh -c 'while :; do /usr/local/bin/etcd --name=solo --data-dir=/var/lib/solo; done'"
wait_for 20 "it responds" on_host h1 curl -fsS http://127.0.0.1:2379/health
SPEC=$WORK/supervised
mkdir "$SPEC"
run_expect 0 quorate import "-ssh-config=$LAB_DIR/ssh_config" "$release" 10.77.0.11
run_expect 0 quorate status
run_expect 0 quorate backup

log "a plain URL, on a host that SSH does not let in"
on_host h1 "systemd-run -q -u open /usr/local/bin/etcd --data-dir=/var/lib/open --listen-peer-urls=http://127.0.0.1:3380 \
  --listen-client-urls=http://10.77.0.11:3379 --advertise-client-urls=http://10.77.0.11:3379"
wait_for 20 "it responds" on_host h1 curl -fsS http://10.77.0.11:3379/health
run_expect 0 quorate import -out=- "$release" http://10.77.0.11:3379
assert_contains "$OUT" 'runtime "external"'
