#!/usr/bin/env bash
# Restarts, reconfigures, upgrades and rolls back a StatefulSet that Helm manages, with kills of the controller. Its pods are not
# root, and keep their data at the root of their volumes.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support containers statefulset
accept revisions-go-back

declare_setting() {
  sed -i '/^  settings = {/d' "$SPEC/cluster.hcl"
  add_to_cluster "settings = { $1 }"
}
quota_of() { "${WITH_POD_NAMES[@]}" curl -fsS "$(pod_url "$1")/metrics" | awk '$1 == "etcd_server_quota_backend_bytes" { print $2 }'; }

start_kubernetes 3.6.18
allow_changes
create_statefulset kv http '.metadata.labels["app.kubernetes.io/managed-by"] = "Helm"
  | pod.securityContext = {runAsUser: 1001, runAsNonRoot: true} | etcd.securityContext.readOnlyRootFilesystem = true
  | etcd.args[1] = "--data-dir=/data" | del(etcd.resources)'
import_statefulset kv
write_to_pods start_writer load

log "a restart takes the leader last, and excludes another checkout"
leader=$(pod_etcdctl kv-0 endpoint status --cluster | sed -n 's|.*//\(kv-.\)\..*, true, false,.*|\1|p')
mkdir "$WORK/other"
cp "$SPEC/cluster.hcl" "$WORK/other/"
in_background restart -auto-approve
SPEC=$WORK/other run_expect 1 quorate restart -auto-approve
assert_contains "$ERR" "Lease quorate-kv"
run_ended 0
assert_eq "$(kubectl get pods -l app=kv --sort-by=.metadata.creationTimestamp -o name | tail -n 1)" "pod/$leader" "the last pod"
assert_settled 3 3.5.37

log "a member that does not start is rolled back, and so is the template"
template=$(set_field .spec.template)
declare_setting 'log-outputs = "/missing/etcd.log"'
run_expect 1 quorate apply -auto-approve
assert_eq "$(set_field .spec.template)" "$template" "the template"
declare_setting ''
assert_settled 3 3.5.37

log "an upgrade with a new setting survives kills, and the loss of its helpers"
declare_setting 'quota-backend-bytes = 1000000000'
declare_version 3.6.18
is_taken_over() { [[ $(set_field .spec.updateStrategy.type) == OnDelete ]]; }
in_background apply -auto-approve
journal_reaches "$RUN" 1 "$(entry_of intent stop)"
wait_for 30 "the run has taken over the rollout" is_taken_over
kill -9 "$RUN"
run_ended 137
assert_contains "$(<"$WORK/run")" "set the image to 10.77.0.1:5000/etcd:3.6.18-0 and add --quota-backend-bytes=1000000000"
run_expect 2 quorate drift
assert_contains "$OUT" pod-template
kill_at "$(entry_of outcome swap-binary)" 0 apply
kill_at "$(entry_of intent start)" 0.5 apply
sleep 10
assert_at_most "$(kubectl get pods -l app=kv -o json | jq '[.items[].spec.containers[0].image | select(test("3.6"))] | length')" 1 "upgraded pods"
in_background apply -auto-approve
journal_reaches "$RUN" 1 "$(entry_of intent start)"
assert_eq "$(kubectl get pods -o json | jq -c '[.items[].status.qosClass] | unique')" '["BestEffort"]' "the classes of members and helpers"
kubectl delete pods -l quorate/helper-of --wait=false
run_ended 0
assert_settled 3 3.6.18
assert_eq "$(quota_of kv-0) $(quota_of kv-1) $(quota_of kv-2)" "1e+09 1e+09 1e+09" "the quotas"
stop_writer load

log "drift notices a sync that brings the old image back, before any pod has it"
STRATEGY=OnDelete
kubectl patch statefulset kv -p '{"spec": {"updateStrategy": {"type": "OnDelete", "rollingUpdate": null}}}'
kubectl set image statefulset/kv etcd=10.77.0.1:5000/etcd:3.5.37-0
run_expect 2 quorate drift
assert_contains "$OUT" "its next pod would run"
plan_refused binary-on-disk "the image of 3.6.18 again"
kubectl set image statefulset/kv etcd=10.77.0.1:5000/etcd:3.6.18-0
assert_settled 3 3.6.18

log "a rollback to the points"
pod_etcdctl kv-0 put after-the-upgrade yes
run_expect 0 quorate rollback -points -auto-approve
declare_version 3.5.37
declare_setting ''
assert_settled 3 3.5.37
assert_no_output "a key from after the points" pod_etcdctl kv-0 get after-the-upgrade
assert_eq "$(set_field .spec.template)" "$template" "the template"

log "another StatefulSet of the same name, and one that an operator controls, are refused"
pods=$(pod_uids -l app=kv)
sed -i 's/uid *= "/&other-/' "$WORK/other/cluster.hcl"
SPEC=$WORK/other run_expect 1 quorate restart -auto-approve
assert_contains "$ERR" "is not the declared one"
sed -i -e '/uid *= /d' -e '/context *= /d' "$WORK/other/cluster.hcl"
SPEC=$WORK/other run_expect 1 quorate restart -auto-approve
assert_contains "$ERR" "-accept=context-unpinned"
assert_contains "$ERR" "$(kubectl get statefulset kv -o 'jsonpath={.metadata.uid}')"
kubectl annotate statefulset kv argocd.argoproj.io/tracking-id=kv
run_expect 1 quorate restart -auto-approve
assert_contains "$ERR" "-accept=sync-during-run"
owner=$(kubectl get service kv -o json | jq -c '{apiVersion, kind, name: "kv", uid: .metadata.uid, controller: true}')
kubectl patch statefulset kv -p "{\"metadata\": {\"ownerReferences\": [$owner]}}"
run_expect 1 quorate restart -auto-approve
assert_contains "$ERR" statefulset-owner
assert_eq "$(pod_uids -l app=kv)" "$pods" "the pods"
