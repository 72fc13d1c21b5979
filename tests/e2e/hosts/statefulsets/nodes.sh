#!/usr/bin/env bash
# A StatefulSet like that of etcd.io's guide, on three nodes: its URLs come from an annotation, and its data and WAL are at the
# root of a volume. Its pods are not root, and are evicted in the middle of a run.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support containers statefulset charts link

NODES=3 VOLUME_TYPE=local
pods_with() { kubectl get pods -l app=wide -o json | jq -r ".items[] | select($1).metadata.name"; }
# Asks for an eviction, as a drain or an autoscaler does.
evict() {
  jq -n --arg pod "$1" '{apiVersion: "policy/v1", kind: "Eviction", metadata: {name: $pod}}' |
    on_host h1 "kubectl create --raw /api/v1/namespaces/$NAMESPACE/pods/$1/eviction -f -"
}
set_domain() { kubectl patch statefulset wide -p "{\"spec\": {\"template\": {\"metadata\": {\"annotations\": {\"example.org/domain\": \"$1\"}}}}}"; }

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
start_kubernetes 3.6.18
allow_changes
domain=wide.$NAMESPACE.svc.cluster.local STRATEGY=OnDelete
create_statefulset wide http ".spec.template.metadata.annotations[\"example.org/domain\"] = \"$domain\"
  | etcd.env += [{name: \"DOMAIN\", valueFrom: {fieldRef: {fieldPath: \"metadata.annotations['example.org/domain']\"}}}]
  | etcd.args |= map(split(\"$domain\") | join(\"\$(DOMAIN)\"))"'
  | etcd.args[1] = "--data-dir=/data" | etcd.args += ["--wal-dir=/data/wal"] | .spec.updateStrategy.type = "OnDelete"
  | pod.securityContext = {runAsUser: 1001, fsGroup: 1001}
  | pod.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution = [
      {labelSelector: .spec.selector, topologyKey: "kubernetes.io/hostname"}]'
import_statefulset wide
write_to_pods start_writer load

log "a member is not removed if it would return under a name that does not resolve"
ids=$(member_ids)
set_domain nowhere.cluster.local
run_expect 1 quorate apply -replace=wide-1 -auto-approve
assert_contains "$OUT$ERR" wide-1.nowhere
assert_eq "$(member_ids)" "$ids" "the members"
set_domain "$domain"
run_expect 0 quorate apply -replace=wide-1 -auto-approve
assert_settled 3 3.5.37

log "an evicted pod that a run has stopped stays stopped"
add_holding_hook
declare_version 3.6.18
hold_at_stop
in_background apply -auto-approve
await_stop
assert_eq "$(pods_with '.metadata.annotations["karpenter.sh/do-not-disrupt"] == "true"' | wc -l)" 3 "pods that autoscalers leave alone"
uid=$(pod_uids "$STOPPED")
evict "$STOPPED"
sleep 10
assert_eq "$(pod_uids "$STOPPED")" "$uid" "the stopped pod"
release_hold

log "an evicted pod that the run has not reached keeps its version"
journal_reaches "$RUN" 2 "$(entry_of intent swap-binary)"
kill "$RUN"
wait "$RUN" || true
last=$(pods_with '.spec.containers[0].image | test("3.5.37")')
kubectl delete pod "$last"
wait_for 60 "$last is back" version_of_pod "$last"
assert_eq "$(version_of_pod "$last")" 3.5.37 "the version of the evicted pod"
run_expect 0 quorate apply -auto-approve
assert_settled 3 3.6.18
stop_writer load

log "a recovery and a restore, in directories that belong to root"
recover_from_last_pod 3.6.18 member/snap/db
restore_under_load 3.6.18
