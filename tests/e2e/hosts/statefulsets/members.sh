#!/usr/bin/env bash
# Replaces, adds, removes, restores and recovers the members of a StatefulSet with TLS, whose controller creates pods in order.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support containers statefulset

assert_data_aside() { on_host h1 "ls /volumes/$1/etcd.quorate-replaced-*/member/snap/db" || fail "the old data of $1 is gone"; }

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
start_kubernetes
allow_changes
create_statefulset kv https "$WITH_PASSWORD"
enable_login
# The first pod is not ready without the second, so a cluster cannot be created in order.
ordered=$(set_field '.metadata = {name: "kv"} | .spec.podManagementPolicy = "OrderedReady" | del(.status)')
kubectl delete statefulset kv --cascade=orphan
kubectl create -f - <<<"$ordered"
wait_for 60 "the pods are adopted" has_ready_pods kv 3
import_statefulset kv
write_to_pods start_writer load
untouched=$(pod_uids kv-0 kv-2)

log "a replacement leaves the template as it was"
template=$(set_field .spec.template)
run_expect 0 quorate apply -replace=kv-1 -auto-approve
assert_settled 3 3.5.37
assert_data_aside kv-1
assert_eq "$(set_field .spec.template)" "$template" "the template"

log "five members"
declare_pod kv-4
plan_refused statefulset-size kv-3
declare_pod kv-3
run_expect 0 quorate apply -auto-approve
assert_settled 5 3.5.37
assert_contains "$(set_field .spec.template)" "kv-4=https"

log "three again"
declare_pod_absent kv-3
declare_pod_absent kv-4
kubectl patch statefulset kv -p '{"spec": {"persistentVolumeClaimRetentionPolicy": {"whenScaled": "Delete"}}}'
plan_refused statefulset-size whenScaled
kubectl patch statefulset kv -p '{"spec": {"persistentVolumeClaimRetentionPolicy": {"whenScaled": "Retain"}}}'
kill_at '"entry":"outcome".*"type":"retire"' 0 apply
run_expect 0 quorate apply -auto-approve
assert_settled 3 3.5.37
assert_data_aside kv-3
kubectl get pvc data-kv-3 data-kv-4
assert_eq "$(pod_uids kv-0 kv-2)" "$untouched" "the pods of the other members"
stop_writer load

log "a restore, killed half way"
pod_etcdctl kv-0 put state before
run_expect 0 quorate backup
backup=$(quorate backup list -json | jq -r '.backups[-1].id')
pod_etcdctl kv-0 put state after
kill_at "$(entry_of outcome replace-data)" 0 restore "$backup"
run_expect 0 quorate restore -auto-approve "$backup"
assert_settled 3 3.5.37
assert_eq "$(pod_etcdctl kv-2 get state --print-value-only)" before "the restored key"
assert_data_aside kv-0
run_expect 0 quorate drift

log "a recovery from the last pod"
on_host h1 'truncate -s 8192 /volumes/kv-[01]/etcd/member/snap/db; pkill -9 -f "^etcd --name=kv-[01]" || true'
wait_for 90 "status suggests a recovery" status_has " recover"
run_expect 0 quorate recover -auto-approve
assert_settled 3 3.5.37
assert_eq "$(pod_etcdctl kv-0 get state --print-value-only)" before "the recovered key"
