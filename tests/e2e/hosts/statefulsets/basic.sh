#!/usr/bin/env bash
# Imports a StatefulSet with TLS and a password, reads it and upgrades it, with only the Roles of the manual. Also moves a
# chart's one member off Bitnami's image.
# suite: full
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support containers follow statefulset charts

head_revision() { pod_etcdctl kv-0 get x -w json | jq .header.revision; }

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
start_kubernetes 3.6.18

log "a release leaves Bitnami's image"
allow_changes
install_own_chart solo 3.5.37 --set replicaCount=1
import_statefulset solo
allow_downtime
leave_bitnami 1 3.5.37
assert_contains "$(helm template solo "$CHART" -f "$(written_file values.yaml)")" "image: $UPSTREAM:3.5.37-0"
kubectl delete statefulset/solo secret/kv-password rolebinding/quorate-changes

create_statefulset kv https "$WITH_PASSWORD"
enable_login
pod_etcdctl kv-0 put /app/config original

log "import"
import_statefulset kv -context=kubernetes-admin@kubernetes
assert_contains "$(<"$SPEC/cluster.hcl")" "Secret kv-password"
run_expect 0 quorate status
assert_contains "$OUT" "3 of 3 members up"
run_expect 0 quorate drift
run_expect 1 quorate restart -auto-approve
assert_contains "$OUT$ERR" statefulset-access

log "an upgrade"
allow_changes
write_to_pods start_writer load
declare_version 3.6.18
run_expect 0 "${IN_NET[@]}" "$QUORATE" -chdir="$SPEC" apply -auto-approve
assert_contains "$OUT" "unless you set the image"
assert_pages_show "$WORK/OUT" statefulsets
stop_writer load
assert_settled 3 3.6.18
run_expect 0 quorate drift
kubectl delete rolebinding quorate-changes
assert_no_match "a secret is stored" -rlE 'hush|PRIVATE KEY' "$SPEC" --exclude-dir=cache

log "a backup, and a restore of keys"
run_expect 0 quorate backup
pod_etcdctl kv-0 del /app/config
run_expect 0 quorate restore -prefix=/app/ -auto-approve "$(quorate backup list -json | jq -r '.backups[-1].id')"
assert_eq "$(pod_etcdctl kv-0 get --print-value-only /app/config)" original "the restored key"

log "doctor and defrag"
assert_contains "$(quorate doctor -for=2s || true)" "if node h1 fails"
head -c 1000000 /dev/zero | tr '\0' x | pod_etcdctl kv-0 put large
pod_etcdctl kv-0 del large
pod_etcdctl kv-0 compact --physical "$(head_revision)"
run_expect 0 quorate defrag -auto-approve
assert_at_most "$(pod_etcdctl kv-0 endpoint status --cluster -w json | jq '[.[].Status.dbSize] | max')" 500000 "the largest database"

log "the change log continues while each pod is replaced"
start_service follower -follow
log_reaches "$(head_revision)"
for pod in kv-0 kv-1 kv-2; do
  kubectl delete pod "$pod"
  wait_for 120 "$pod is back" pod_etcdctl kv-0 endpoint health --cluster
  pod_etcdctl kv-0 put "/after/$pod" yes
done
log_reaches "$(head_revision)"
stop_service

log "a rehearsal"
wait_for 60 "the cluster is healthy" quorate status
"$TESTS/fixtures/release-dir" "$RELEASES" 3.7.5
declare_version 3.7.5
run_expect 0 quorate rehearse
declare_version 3.6.18

log "a missing permission is not an outage"
kubectl patch role quorate --type=json -p '[{"op": "remove", "path": "/rules/2"}]'
run_expect 2 quorate status
assert_contains "$OUT" "cannot be checked"
assert_contains "$OUT" pods/portforward
