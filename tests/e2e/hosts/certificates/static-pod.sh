#!/usr/bin/env bash
# Renews the certificates of kubeadm static pods with the CA on their hosts, and rotates that CA, under the writer.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support pods certificates

start_lab 3 --containers
lab_install static-pods 3.6.18
import_pods h1
PKI=/etc/kubernetes/pki/etcd
OLD_CA=$PKI/ca
on_host h1 cat "$PKI/ca.crt" >"$SPEC/old.pem"
# kubeadm takes a missing key to mean that the CA is external.
on_host h3 rm "$PKI/ca.key"
UPDATE_KUBEADM=1 rotate_on_lab_hosts
has_pod() { assert_pod "$1" 3.6.18; }
each_lab_host has_pod

log "kubeadm has the new key where it had the old one, and client certificates from the new CA everywhere"
has_new_clients() {
  on_host "$1" "openssl verify -CAfile /dev/stdin $PKI/healthcheck-client.crt $PKI/../apiserver-etcd-client.crt" <"$SPEC/new.pem"
}
each_lab_host has_new_clients
run_expect 1 on_host h3 test -e "$PKI/ca.key"
on_host h2 kubeadm certs renew etcd-server --config /root/kubeadm.yaml
assert_served_by new
run_expect 0 quorate drift
