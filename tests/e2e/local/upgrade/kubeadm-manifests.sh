#!/usr/bin/env bash
# The manifests that real kubeadms write, and that real etcds reject. `update_kubeadm` avoids each (src/plan/tests/kubeadm.rs).
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"

# write_manifest KUBEADM ETCD ENTRIES: ENTRIES are more keys of etcd.local, in YAML's flow style.
write_manifest() {
  local programs
  programs=$("$TESTS/fixtures/conda" "kubernetes-node=$1")
  cat >"$WORK/kubeadm.yaml" <<YAML
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {advertiseAddress: 192.0.2.1}
nodeRegistration: {name: node, criSocket: "unix:///nonexistent"}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: v$1
etcd: {local: {imageTag: $2-0, dataDir: $WORK/data, $3}}
YAML
  rm -rf "$WORK/dry-run" && mkdir "$WORK/dry-run"
  run_expect 0 env "KUBEADM_INIT_DRYRUN_DIR=$WORK/dry-run" "$programs/kubeadm" init phase etcd local --dry-run "--config=$WORK/kubeadm.yaml"
  MANIFEST=$(find "$WORK/dry-run" -name etcd.yaml -exec cat {} +)
  etcd=$("$TESTS/fixtures/get" "$2")/etcd
}

# etcd_rejects TEXT [VARIABLE=VALUE]
etcd_rejects() {
  local arguments status=0
  mapfile -t arguments < <(sed -n 's/^    - \(--.*\)/\1/p' <<<"$MANIFEST")
  env "${@:2}" timeout 20 "$etcd" "${arguments[@]}" >"$WORK/etcd.log" 2>&1 || status=$?
  assert_at_most 1 "$status" "etcd's exit status"
  assert_contains "$(cat "$WORK/etcd.log")" "$1"
}

log "a wal-dir outside dataDir is not mounted"
write_manifest 1.34.3 3.6.18 'extraArgs: [{name: wal-dir, value: /mnt/wal}]'
assert_contains "$MANIFEST" --wal-dir=/mnt/wal
assert_not_contains "$MANIFEST" "path: /mnt"

log "an option as a variable and as a flag"
write_manifest 1.34.3 3.6.18 'extraArgs: [{name: log-level, value: warn}], extraEnvs: [{name: ETCD_LOG_LEVEL, value: warn}]'
assert_contains "$MANIFEST" "name: ETCD_LOG_LEVEL"
etcd_rejects "conflicting environment variable" ETCD_LOG_LEVEL=warn

log "an option under both of its names"
write_manifest 1.33.4 3.6.18 'extraArgs: [{name: watch-progress-notify-interval, value: 10s}]'
etcd_rejects "cannot set --experimental-watch-progress-notify-interval and --watch-progress-notify-interval"
write_manifest 1.34.3 3.6.18 'extraArgs: [{name: experimental-watch-progress-notify-interval, value: 10s}]'
etcd_rejects "cannot set --experimental-watch-progress-notify-interval and --watch-progress-notify-interval"
