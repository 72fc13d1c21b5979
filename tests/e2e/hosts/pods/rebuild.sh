#!/usr/bin/env bash
# Follows docs/how-to/rebuild.md after the loss of a kubeadm host with encryption at rest, and reads a Secret with the old kubeconfig.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support containers rebuild pages

# host_block NUMBER: prints one of the page's shell blocks.
host_block() { awk -v wanted="$1" '/^```/ { ours = $0 == "```sh" && ++seen == wanted; next } ours' "$REPO/docs/how-to/rebuild.md"; }

start_lab 2 --containers
on_host h1 'mkdir -p /etc/kubernetes/enc && cat >/etc/kubernetes/enc/keys.yaml' <<CONFIG
apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
- resources: [secrets]
  providers: [{secretbox: {keys: [{name: first, secret: "$(head -c 32 /dev/urandom | base64)"}]}}]
CONFIG
export LAB_KUBEADM_EXTRA='apiServer:
  extraArgs: [{name: encryption-provider-config, value: /etc/kubernetes/enc/keys.yaml}]
  extraVolumes: [{name: enc, hostPath: /etc/kubernetes/enc, mountPath: /etc/kubernetes/enc, readOnly: true}]'
lab_install kubernetes 3.6.18
on_host h1 kubectl create secret generic login --from-literal=word=hunter2
assert_contains "$(lab_etcdctl get /registry/secrets/default/login | tr -cd '[:print:]')" k8s:enc:secretbox
on_host h1 cat /etc/kubernetes/admin.conf >"$WORK/kubeconfig"

make_short_dir
WORK=$SHORT import_lab kubeadm
back_up
run_expect 0 quorate drift
assert_contains "$OUT" "encrypted Secrets cannot be read"
include_keys
back_up

log "a fresh host gets the programs and kubeadm's configuration"
lab_function lab_install_kubelet h2 systemd 3.6.18 kube-apiserver kube-controller-manager kube-scheduler
on_host h1 'tar -C / -cf - usr/bin/kubectl etc/default/kubelet root/kubeadm.yaml' | on_host h2 tar -C / -xf -
on_host h2 "sed -i 's/name: h1/name: h2/; s/10.77.0.11/10.77.0.12/' kubeadm.yaml"
lose_host 1 2

host_block 1 | on_host h2 sh -e
wait_for 30 "the kubelet runs" on_host h2 pgrep -x kubelet
run_expect 0 "${IN_NET[@]}" env -C "$SPEC" "$QUORATE" restore -auto-approve -accept=backup-unproved -accept=old-members-stopped -age-key=key.txt "$BACKUP"
OUT=$(sed -n '/^Cluster/,/^Plan:/p; /^Plan:/q' <<<"$OUT" && echo … && grep '^Done' <<<"$OUT" | tail -n 1)
page_shows how-to/rebuild#restore "quorate restore -accept=backup-unproved -accept=old-members-stopped -age-key=key.txt $BACKUP" '/kubernetes\/pki\/[^e]/'
host_block 2 | on_host h2 sh -e

on_host h2 'cat >old.conf' <"$WORK/kubeconfig"
word=$(on_host h2 "kubectl --kubeconfig old.conf --server https://10.77.0.12:6443 get secret login -o 'jsonpath={.data.word}'")
assert_eq "$(base64 -d <<<"$word")" hunter2 "the Secret"
run_expect 0 quorate plan -detailed-exitcode
