#!/usr/bin/env bash
# Adopts systemd members that have one CA for clients and another for peers. A spec with one CA is refused, and the
# suggested block renews the peer certificates with theirs.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support certificates

pki=/etc/etcd/pki
"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
start_lab 3 --tls
lab_etcd 3.5.37 --tls --user etcd --config env
use_lab_spec adopted adopt 'release = "3.5.37"' 'soak = "0s"'
PKI_DAYS=10 "$TESTS/tools/pki" "$WORK/peers" h1:10.77.0.11 h2:10.77.0.12 h3:10.77.0.13
separate() {
  on_host "$1" "systemctl stop etcd && sed -i '/PEER_TRUSTED/s/ca.crt/peer-ca.crt/' /etc/default/etcd"
  on_host "$1" "cat >$pki/peer-ca.crt" <"$WORK/peers/ca.crt"
  on_host "$1" "cat >$pki/peer.crt" <"$WORK/peers/$1/peer.crt"
  on_host "$1" "cat >$pki/peer.key && systemctl start --no-block etcd" <"$WORK/peers/$1/peer.key"
}
each_lab_host separate
ca_files_and_process() { on_host "$1" "cat $pki/ca.crt $pki/peer-ca.crt; systemctl show -p MainPID etcd"; }
cp "$LAB_DIR/pki/ca.crt" "$SPEC/ca.pem"
cp "$LAB_DIR/pki/ca.key" "$SPEC/ca-key.pem"
cp "$WORK/peers/ca.crt" "$SPEC/peer-ca.pem"
cp "$WORK/peers/ca.key" "$SPEC/ca-peer-key.pem"
cp "$SPEC"/{ca,both}.pem
declare_ca ca
run_expect 0 quorate cert client app
wait_for 60 "the cluster is serving" accepts https://10.77.0.11:2379 app

log "both CAs have the same subject, and are still kept apart"
declare_ca ca 'trust = [file("peer-ca.pem")]'
refused_for ca-separation "pose as a member"
declare_ca ca
refused_for ca-separation "$pki/peer-ca.crt"

log "the suggested block works when it is pasted"
before=$(each_lab_host ca_files_and_process)
declare_ca ca "$(sed -n 's/^ *+ //p' <<<"$OUT$ERR")"
converge
assert_not_contains "$APPLIED" "rejected connection"
assert_eq "$(each_lab_host ca_files_and_process)" "$before" "CA files and processes"
PORTS=$(echo 10.77.0.1{1,2,3}:2379) assert_served_by ca
PORTS=$(echo 10.77.0.1{1,2,3}:2380) assert_served_by peer-ca
assert_fails "$CURL_REJECTED" "the peer port takes a client's certificate" \
  "${IN_NET[@]}" curl -fsk --http1.1 -m 20 --cert "$SPEC/app.pem" --key "$SPEC/app-key.pem" https://10.77.0.11:2380/version
run_expect 0 quorate drift
