#!/usr/bin/env bash
# Grows a StatefulSet of one, and repairs what its old manifest then does to it.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support containers statefulset

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
start_kubernetes
allow_changes
create_statefulset kv http '.spec.replicas = 1 | etcd.args |= map(select(startswith("--initial-cluster") | not))'
pod_etcdctl kv-0 put key kept
import_statefulset kv
old=$(set_field '{spec: {replicas: 1, template: .spec.template, updateStrategy: {type: "OnDelete", rollingUpdate: null}}}')

log "three members"
declare_pod kv-1
declare_pod kv-2
run_expect 0 quorate apply -auto-approve
assert_contains "$OUT" "2 members to add"
assert_contains "$OUT" "set replicas to 3"
assert_settled 3 3.5.37

log "the old manifest takes the quorum away"
STRATEGY=OnDelete
kubectl patch statefulset kv --type=merge -p "$old"
kubectl wait --for=delete pod/kv-1 pod/kv-2 --timeout=90s
run_expect 2 quorate status
assert_contains "$OUT" "scale it up again"

log "a pod returns without its data, and forms a cluster of its own"
on_host h1 'rm -r /volumes/kv-2/etcd'
kubectl scale statefulset kv --replicas=3
wait_for 60 "the pods are ready" has_ready_pods kv 3
run_expect 1 quorate apply -replace=kv-2 -auto-approve
assert_contains "$ERR" "append @stopped-by-quorate"
kubectl set image pod/kv-2 etcd=10.77.0.1:5000/etcd:3.5.37-0@stopped-by-quorate
kubectl wait --for=condition=Ready=false pod/kv-2
run_expect 0 quorate apply -replace=kv-2 -auto-approve
assert_settled 3 3.5.37
assert_eq "$(pod_etcdctl kv-2 get key --print-value-only)" kept "the key"

log "an option that only one pod got, and that the spec no longer declares"
add_to_cluster 'settings = { snapshot-count = 5000 }'
kill_at "$(entry_of outcome start)" 0 apply
sed -i '/snapshot-count/d' "$SPEC/cluster.hcl"
run_expect 2 quorate drift
assert_contains "$OUT" "the pods differ in --snapshot-count"
add_to_cluster 'settings = { snapshot-count = 100000 }'
run_expect 0 quorate apply -auto-approve
assert_settled 3 3.5.37
