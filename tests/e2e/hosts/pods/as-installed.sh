#!/usr/bin/env bash
# Upgrades and restores a kubeadm node whose ctr and crictl are in /usr/local/bin, through a sudo whose path omits that directory. crictl
# pulls the new image, which has no etcdutl.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support pods

crictl=$("$TESTS/fixtures/crictl")
start_lab 1 --containers
lab_install static-pods 3.5.37 --set snapshot-count=100
programs=$("$TESTS/fixtures/get" 3.6.18)
"$TESTS/fixtures/make-image" "$WORK/image.tar" "$IMAGE:3.6.18-0" "$programs"/{etcd,etcdctl}
"$TESTS/lab/registry" "$WORK/image.tar"
"$TESTS/fixtures/release-dir" "$RELEASES" 3.6.18

on_host h1 'install /dev/stdin /opt/crictl' <"$crictl"
on_host h1 sh -es <<'SCRIPT'
mv /usr/bin/ctr /usr/local/bin/
printf '#!/bin/sh\necho "$*" >>/var/log/crictl\nexec /opt/crictl "$@"\n' | install /dev/stdin /usr/local/bin/crictl
echo 'runtime-endpoint: unix:///run/containerd/containerd.sock' >/etc/crictl.yaml
echo "Defaults secure_path=/sbin:/bin:/usr/sbin:/usr/bin" >/etc/sudoers.d/zz-path
if su deploy -c 'sudo -n ctr --version' 2>/dev/null; then exit 1; fi
SCRIPT
import_pods -sudo "-release=file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz" deploy-h1
pod_etcdctl h1 put fruit apple

declare_version 3.6.18
change apply
assert_contains "$(on_host h1 cat /var/log/crictl)" "pull $IMAGE:3.6.18-0"
assert_pod h1 3.6.18
run_expect 0 quorate backup
pod_etcdctl h1 put fruit pear
change restore "$(quorate backup list -json | jq -r '.backups[-1].id')"
assert_contains "$(pod_etcdctl h1 get fruit)" apple
