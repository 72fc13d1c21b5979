# shellcheck shell=bash
# Shared helpers for the tests of static pods. Source it after tests/support/lib.sh.

MANIFEST=/etc/kubernetes/manifests/etcd.yaml
PARKED=/etc/kubernetes/etcd.yaml.quorate-stopped
IMAGE=10.77.0.1:5000/etcd

# import_pods HOST...: writes the spec in a new $SPEC, with no soak.
import_pods() {
  SPEC=$WORK/spec
  mkdir -p "$SPEC"
  run_expect 0 quorate import -ssh-config="$LAB_DIR/ssh_config" "$@"
  assert_contains "$(cat "$SPEC/cluster.hcl")" 'runtime "static_pod"'
  sed -i 's/^  rollout {$/&\n    soak = "0s"/; s/# allow_downtime/allow_downtime/' "$SPEC/cluster.hcl"
  run_expect 0 quorate plan -detailed-exitcode
}

declare_version() { sed -i -E "s/^(  version = )\"[^\"]*\"/\1\"$1\"/" "$SPEC/cluster.hcl"; }
# declare_in_cluster TEXT: adds a line to the cluster block.
declare_in_cluster() { sed -i "\$i\\  $1" "$SPEC/cluster.hcl"; }

# change COMMAND [OPTION...]: must succeed and leave nothing to do. Its output is in $CHANGED.
# shellcheck disable=SC2034 # for the caller
change() {
  run_expect 0 quorate "$1" -auto-approve "${@:2}"
  CHANGED=$OUT
  note_done "$1: "
  run_expect 0 quorate plan -detailed-exitcode
}

# assert_pod HOST VERSION: the folder has only the manifest, with its owner and mode, and that names the version's image.
assert_pod() {
  assert_eq "$(on_host "$1" "ls -A ${MANIFEST%/*}; stat -c '%U %a' $MANIFEST; test ! -e $PARKED; echo \$?" | xargs)" \
    "etcd.yaml root 600 0" "the manifests of $1"
  assert_contains "$(on_host "$1" cat "$MANIFEST")" "image: $IMAGE:$2-0"
}

pod_pid() { on_host "$1" pgrep -x etcd; }
is_stopped() { exits_with 1 pod_pid "$1"; }

# pod_etcdctl HOST ARG...
pod_etcdctl() {
  local pki=/etc/kubernetes/pki/etcd
  on_host "$1" "/proc/\$(pgrep -x etcd)/root/usr/local/bin/etcdctl --cacert $pki/ca.crt --cert $pki/peer.crt --key $pki/peer.key" "${@:2}"
}
