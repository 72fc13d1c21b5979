#!/usr/bin/env bash
# With update_kubeadm, the real `kubeadm upgrade` keeps the version, the options and the data directory of a run.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support containers moves

api_has_data() { on_host h1 'kubectl get --raw /readyz && kubectl get node h1 && kubectl get configmap kept'; }

start_lab 1 --containers
lab_install kubernetes 3.5.37 3.6.18
on_host h1 kubectl create configmap kept
import_lab kubeadm
allow_downtime
declare_data_dir /srv/etcd
run_expect 0 quorate plan
assert_contains "$OUT" etcd.local.dataDir

sed -i 's/runtime "static_pod" {}/runtime "static_pod" {\n  }/; s/runtime "static_pod" {/&\n    update_kubeadm = true/' "$SPEC/cluster.hcl"
sed -i 's/^  settings *= {$/&\n    quota-backend-bytes = 4294967296/' "$SPEC/cluster.hcl"
declare_version 3.6.18
apply_spec
run_expect 0 quorate drift

log "drift compares the two"
on_host h1 'kubectl -n kube-system get configmap kubeadm-config -o yaml | sed s/4294967296/1000/ | kubectl replace -f -'
run_expect 2 quorate drift
assert_contains "$OUT" 'quota-backend-bytes = "1000" in kubeadm-config'
apply_spec

log "kubeadm writes the manifest again"
# The kubelet would take the temporary file of `sed -i` for another manifest.
on_host h1 "sed 's/^    - etcd$/&\n    - --log-level=info/' /etc/kubernetes/manifests/etcd.yaml >/etc/kubernetes/etcd.new"
on_host h1 mv /etc/kubernetes/etcd.new /etc/kubernetes/manifests/etcd.yaml
wait_for 120 "etcd has restarted" on_host h1 "pgrep -f '^etcd.*--log-level'"
wait_for 180 "the API server reaches etcd" api_has_data
run_expect 0 on_host h1 "kubeadm upgrade apply \$(kubeadm version -o short) --yes --force --skip-phases=preflight,addon"
command=$(on_host h1 pgrep -ax etcd)
assert_not_contains "$command" --log-level
assert_contains "$command" --quota-backend-bytes=4294967296
assert_runs_in /srv/etcd /srv/etcd/member/wal h1
lab_at_version 3.6.18
wait_for 180 "the API server reaches etcd" api_has_data
run_expect 0 quorate plan -detailed-exitcode
