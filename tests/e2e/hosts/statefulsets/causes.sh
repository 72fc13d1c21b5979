#!/usr/bin/env bash
# Breaks a pod of a StatefulSet in each way that Kubernetes reports, and removes the member that scaling down leaves.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support containers follow statefulset

# recreate_pod JQ_FILTER: replaces kv-2 by a pod with that change to the original spec.
recreate_pod() {
  kubectl patch statefulset kv --type=json -p "$(jq -c "[{op: \"replace\", path: \"/spec/template/spec\", value: ($1)}]" <<<"$ORIGINAL")"
  kubectl delete pod kv-2
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
start_kubernetes
create_statefulset kv http '.spec.updateStrategy.type = "OnDelete"'
import_statefulset kv
ORIGINAL=$(kubectl get statefulset kv -o json | jq .spec.template.spec)
pod_etcdctl kv-0 put kept yes
run_expect 1 quorate import -out=- statefulset/other
assert_contains "$ERR" "has no StatefulSet other"

log "from inside a pod, by its service account"
strip -o "$WORK/quorate" "$QUORATE"
"$TESTS/fixtures/make-image" "$WORK/image.tar" localhost/quorate:test "$WORK/quorate" /bin/sh
on_host h1 ctr -n k8s.io images import - <"$WORK/image.tar"
# The lab has no kube-proxy, so the address of the API server's Service leads nowhere.
kubectl run inside --image=localhost/quorate:test --restart=Never --overrides='{"spec": {"serviceAccountName": "quorate"}}' \
  --env=KUBERNETES_SERVICE_HOST=10.77.0.11 --env=KUBERNETES_SERVICE_PORT=6443 -- quorate import -out=- statefulset/kv
kubectl wait pod/inside '--for=jsonpath={.status.containerStatuses[0].state.terminated}' --timeout=120s
assert_contains "$(kubectl logs inside)" 'member "kv-2"'

log "causes"
recreate_pod '.containers[0].args += ["--heartbeat-interval=900"]'
wait_for_cause crash-loop kv-2 "election-timeout"
run_expect 2 quorate drift
recreate_pod '.containers[0].image = "10.77.0.1:5000/etcd:withdrawn"'
wait_for_cause image-not-pulled kv-2 withdrawn
recreate_pod '.nodeSelector = {disk: "fast"}'
wait_for_cause pod-pending kv-2 selector
recreate_pod '.containers[0].readinessProbe.httpGet.port = 1'
wait_for_cause probe-fails kv-2 "Readiness probe failed"
recreate_pod '.nodeSelector = {disk: "fast"}'
on_host h1 'rm -r /volumes/kv-2/etcd && mount -o remount,size=1m /volumes/kv-2 && ! cat /dev/zero >/volumes/kv-2/filler'
recreate_pod .
wait_for_cause disk-full kv-2 "no space left"

log "scaled down"
kubectl scale statefulset kv --replicas=2
wait_for_cause pod-missing kv-2 "replicas: 2"
allow_changes
declare_pod_absent kv-2
run_expect 0 quorate apply -auto-approve
assert_eq "$(pod_etcdctl kv-0 member list | wc -l) $(pod_etcdctl kv-0 get kept --print-value-only)" "2 yes" "the members and the key"
run_expect 0 quorate plan -detailed-exitcode
run_expect 0 quorate status
