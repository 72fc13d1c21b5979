#!/usr/bin/env bash
# Rotates the etcd CA of a one-node Kubernetes, and checks that the API server and `kubeadm upgrade` still work.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support pods certificates

pki=/etc/kubernetes/pki/etcd
apiserver=/etc/kubernetes/manifests/kube-apiserver.yaml
PORTS=$(echo 10.77.0.11:{2379,2380})

api_reaches_etcd() { on_host h1 kubectl get --raw /readyz/etcd && on_host h1 kubectl get configmap kept; }
apiserver_has() { on_host h1 "pgrep -f '^kube-apiserver.*$1'"; }
drift_reports_key() {
  run_expect 2 quorate drift
  assert_contains "$OUT" kubeadm-ca-key
  assert_contains "$OUT" update_kubeadm
}
serials() { on_host h1 "for file in $pki/server.crt $pki/../apiserver-etcd-client.crt; do openssl x509 -noout -serial -in \$file; done"; }

start_lab 1 --containers
lab_install kubernetes 3.6.18
on_host h1 kubectl create configmap kept
import_pods h1
run_expect 0 quorate drift
on_host h1 cat "$pki/ca.crt" >"$SPEC/old.pem"
on_host h1 cat "$pki/ca.key" >"$SPEC/old-key.pem"
openssl genrsa -traditional -out "$SPEC/new-key.pem" 2048
openssl req -x509 -key "$SPEC/new-key.pem" -subj /CN=etcd-ca -days 2000 -addext keyUsage=critical,keyCertSign -out "$SPEC/new.pem"

log "without update_kubeadm, the key stays, and the plan and drift report it"
declare_ca new 'trust = [file("old.pem")]' 'hold_before = "reissue"'
run_expect 0 quorate apply -auto-approve
assert_contains "$OUT" "set update_kubeadm = true"
assert_contains "$OUT" "Paused after"
assert_eq "$(on_host h1 cat "$pki/ca.key")" "$(cat "$SPEC/old-key.pem")" "the key"
run_expect 1 on_host h1 kubeadm certs renew etcd-healthcheck-client
drift_reports_key

log "the API server is restarted, and the rotation continues"
on_host h1 "sed -i 's/^    - kube-apiserver$/&\n    - --v=1/' $apiserver"
wait_for 120 "the API server has restarted" apiserver_has --v=1
converge
assert_served_by new
declare_ca new
refused_for ca-rotation "kubeadm's etcd client certificates"

log "with it, the key is installed before the old CA is removed"
UPDATE_KUBEADM=1
declare_ca new
run_expect 0 quorate plan -out="$WORK/kubeadm.plan" -accept=ca-withdrawn
assert_contains "$OUT" "install the CA's private key for kubeadm"
QUORATE_LOG=trace run_expect 0 quorate apply "$WORK/kubeadm.plan"
assert_no_key_in "$WORK"/{OUT,ERR,kubeadm.plan} "$SPEC/.quorate/runs"
assert_eq "$(on_host h1 "stat -c '%U %a' $pki/ca.key*" | xargs)" "root 600 root 600" "the new and the old key"
run_expect 0 quorate plan -detailed-exitcode
run_expect 0 quorate drift
wait_for 180 "the API server reaches etcd" api_reaches_etcd

log "kubeadm upgrade renews the certificates of each component whose manifest it changes"
before=$(serials)
on_host h1 "sed -i 's/^    - etcd$/&\n    - --log-level=info/' $MANIFEST"
wait_for 120 "etcd has restarted" on_host h1 "pgrep -f '^etcd.*--log-level'"
wait_for 180 "the API server reaches etcd" api_reaches_etcd
run_expect 0 on_host h1 "kubeadm upgrade apply \$(kubeadm version -o short) --yes --force --skip-phases=preflight,addon"
assert_all_changed "$before" "certificates that kubeadm did not renew" serials
assert_served_by new
wait_for 180 "the API server reaches etcd" api_reaches_etcd
run_expect 0 quorate plan -detailed-exitcode

log "swapping two trusted CAs also reorders ca.crt"
declare_ca new 'trust = [file("old.pem")]'
converge
declare_ca old 'trust = [file("new.pem")]'
run_expect 0 quorate plan
assert_contains "$OUT" "first, for kubeadm"
rotate
on_host h1 kubeadm certs renew etcd-server --config /root/kubeadm.yaml
assert_served_by old
