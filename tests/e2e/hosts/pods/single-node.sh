#!/usr/bin/env bash
# Imports and upgrades the static pod that kubeadm wrote on a single node, with preloaded images and no registry. Then
# runs the other commands on it.
# suite: full
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support pods pages

start_lab 1 --containers
lab_install static-pods 3.5.37 --preload 3.6.18 --set snapshot-count=100
# Not sed -i: the kubelet would restart the pod if it noticed the temporary file in its folder.
on_host h1 "cp -p $MANIFEST /etc/kubernetes/edited && sed -i -e '1i # Was $IMAGE:3.5.37-0' -e 's/--name=h1/& # the node/' \
  /etc/kubernetes/edited && mv /etc/kubernetes/edited $MANIFEST"
# Without this file, the node has external etcd.
on_host h1 touch /etc/kubernetes/admin.conf
import_pods h1
pod_etcdctl h1 put before upgrade
page_shows_lab_plan how-to/static-pods#upgrade "$UNMARKED_STEPS" "${PLAN_FOOTNOTES[@]}"

log "an upgrade changes only the image"
on_host h1 cp "$MANIFEST" /root/before.yaml
declare_version 3.6.18
undecided undone-by-kubeadm quorate apply -auto-approve
assert_contains "$(<"$SPEC/cluster.hcl")" "# update_kubeadm = true"
sed -i 's/# update_kubeadm = true/update_kubeadm = false/' "$SPEC/cluster.hcl"
change apply
assert_contains "$CHANGED" "etcd.local.imageTag to 3.6.18-0"
assert_contains "$CHANGED" "image sha256:"
lab_at_version 3.6.18
assert_pod h1 3.6.18
assert_eq "$(on_host h1 "diff /root/before.yaml $MANIFEST | grep '^[<>]'" | xargs)" \
  "< image: $IMAGE:3.5.37-0 > image: $IMAGE:3.6.18-0" "changed lines"
assert_contains "$(pod_etcdctl h1 get before)" upgrade

log "the flags that 3.7 drops are rewritten"
"$TESTS/lab/load-image" h1 containerd 3.7.5
declare_version 3.7.5
change apply
assert_pod h1 3.7.5
assert_not_contains "$(on_host h1 cat "$MANIFEST")" --experimental-
assert_contains "$(on_host h1 cat "$MANIFEST")" "--name=h1 # the node"

log "the probes follow the metrics port"
sed -i 's/127.0.0.1:2381/127.0.0.1:2391/' "$SPEC/cluster.hcl"
change apply
assert_not_contains "$(on_host h1 cat "$MANIFEST")" 2381
run_expect 0 on_host h1 curl -fsS http://127.0.0.1:2391/livez

log "backup, restore, restart and defrag"
run_expect 0 quorate backup -json
backup=$(find "$SPEC/.quorate/backups" -name manifest.json -printf '%h\n' | sort | tail -n 1)
pod_etcdctl h1 put after backup
change restore "${backup##*/}"
assert_contains "$CHANGED" "kube-apiserver, kube-controller-manager and kube-scheduler"
assert_no_output "a write after the backup" pod_etcdctl h1 get after
assert_contains "$(pod_etcdctl h1 get before)" upgrade
pid=$(pod_pid h1)
change restart
assert_ne "$(pod_pid h1)" "$pid" "the member was not restarted"
change defrag
run_expect 0 quorate status
run_expect 0 quorate drift

log "drift finds a manifest that kubeadm has rewritten"
on_host h1 "sed -i s/3.5.37/3.7.5/ /root/kubeadm.yaml && kubeadm init phase etcd local --config /root/kubeadm.yaml"
run_expect 2 quorate drift
assert_contains "$OUT" manifest-unchanged
assert_contains "$OUT" kubeadm-config

log "a stray copy of the manifest"
on_host h1 cp /root/before.yaml "$MANIFEST.bak"
run_expect 1 quorate plan
assert_contains "$OUT$ERR" "$MANIFEST.bak defines the same pod"
