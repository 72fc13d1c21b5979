#!/usr/bin/env bash
# Changes a StatefulSet with the layout of Bitnami's chart: options in variables, no command, a user without a name, and a
# read-only root. The manifest and the image are stand-ins. The image's script only records that it has run, where the real one
# may delete the data and change the member list.
# suite: sampled
# shellcheck source=tests/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../../lib.sh"
# shellcheck source=tests/support/lib.sh
. "$TESTS/support/lib.sh"
# shellcheck source=tests/support/containers.sh
. "$TESTS/support/containers.sh"
# shellcheck source=tests/support/statefulset.sh
. "$TESTS/support/statefulset.sh"

patch_container() { kubectl patch statefulset kv -p "$(jq -cn "{spec: {template: {spec: {containers: [{name: \"etcd\", $1}]}}}}")"; }
script_starts() { on_host h1 'cat /volumes/kv-*/script-starts' | wc -l; }
assert_refused() {
  run_expect 1 quorate "${@:2}" -auto-approve
  assert_contains "$ERR" start-script
  assert_contains "$ERR" "$1"
}

printf '%s\n' '#!/usr/local/bin/sh' 'echo >>/bitnami/etcd/script-starts' 'exec etcd' >"$WORK/entrypoint.sh"
for version in 3.5.33 3.5.37; do
  "$TESTS/fixtures/make-image" "$WORK/$version.tar" "10.77.0.1:5000/bitnami/etcd:$version-debian-12-r0" "$WORK/entrypoint.sh" \
    /bin/sh /usr/bin/env "$("$TESTS/fixtures/get" $version)"/etcd*
done
start_kubernetes "$WORK"/3.5.{33,37}.tar
allow_changes
create_statefulset kv http "$WITH_PASSWORD"' | .metadata.annotations["meta.helm.sh/release-name"] = "kv"
  | pod.securityContext.fsGroup = 1001
  | etcd |= (
    .image = "10.77.0.1:5000/bitnami/etcd:3.5.33-debian-12-r0"
    | .args[1] = "--data-dir=/bitnami/etcd/data"
    | .env += [.args[] | capture("--(?<name>[^=]*)=(?<value>.*)") | .name |= "ETCD_" + (ascii_upcase | gsub("-"; "_"))]
    | .env += [{name: "ETCD_ON_K8S", value: "yes"}]
    | del(.command, .args)
    | .volumeMounts[0].mountPath = "/bitnami/etcd"
    | .securityContext = {runAsUser: 1001, runAsGroup: 1001, runAsNonRoot: true, readOnlyRootFilesystem: true,
        allowPrivilegeEscalation: false, capabilities: {drop: ["ALL"]}, seccompProfile: {type: "RuntimeDefault"}})'
# The helper pods must pass wherever the members do.
kubectl label namespace default pod-security.kubernetes.io/enforce=restricted
enable_login
import_statefulset kv
write_to_pods start_writer load

log "a patch release and a setting, under the script"
declare_version 3.5.37
add_to_cluster 'settings = { snapshot-count = 5000 }'
run_expect 0 quorate apply -auto-approve
assert_contains "$OUT" "set image.tag to 3.5.37-debian-12-r0"
assert_contains "$OUT" "add ETCD_SNAPSHOT_COUNT=5000"
assert_settled 3 3.5.37
assert_contains "$(kubectl logs kv-0)" '"snapshot-count":5000'

log "what the scripts would endanger is refused"
starts=$(script_starts)
STRATEGY=OnDelete
kubectl patch statefulset kv -p '{"spec": {"updateStrategy": {"type": "OnDelete", "rollingUpdate": null}}}'
assert_refused "[env, -u, ETCD_ROOT_PASSWORD, etcd]" apply -replace=kv-1
assert_refused "Bitnami's script" restore "$(quorate backup list -json | jq -r '.backups[-1].id')"
patch_container 'lifecycle: {preStop: {exec: {command: ["/opt/bitnami/scripts/etcd/prestop.sh"]}}}'
assert_refused removeMemberOnContainerTermination restart
patch_container 'lifecycle: null, env: [{name: "ETCD_DISASTER_RECOVERY", value: "yes"}]'
assert_refused disasterRecovery restart

log "the advice leads to a replacement"
patch_container 'command: ["env", "-u", "ETCD_ROOT_PASSWORD", "etcd"]'
assert_refused "still has Bitnami's script" apply -replace=kv-1
run_expect 0 quorate restart -auto-approve
run_expect 0 quorate apply -replace=kv-1 -auto-approve
assert_settled 3 3.5.37
assert_eq "$(script_starts)" "$starts" "starts by the script"
assert_not_contains "$(kubectl logs kv-1)" hush
stop_writer load
