#!/usr/bin/env bash
# A StatefulSet in a company's cluster: Pod Security "restricted", a quota, a policy on images, a full node, a load balancer that
# closes idle connections, and a root user that has only a certificate.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support containers statefulset charts

VOLUME_TYPE=local
set_quota() { kubectl create quota team "--hard=limits.cpu=$1,limits.memory=$2" --dry-run=client -o json | kubectl apply -f -; }
rejects_image() { exits_with 1 kubectl set image pod/team-0 "etcd=$1" --dry-run=server; }

# Requests all the memory that h1 has left.
fill_node() {
  local total used
  total=$(kubectl get node h1 -o 'jsonpath={.status.allocatable.memory}')
  used=$(kubectl get pods -A --field-selector=spec.nodeName=h1 -o json |
    jq '[.items[] | select(.metadata.deletionTimestamp | not).spec.containers[].resources.requests.memory // "0" | rtrimstr("Mi") | tonumber] | add')
  jq -n --arg memory "$((${total%Ki} / 1024 - used))Mi" '{apiVersion: "v1", kind: "Pod", metadata: {name: "filler"}, spec: {
    nodeSelector: {"kubernetes.io/hostname": "h1"}, terminationGracePeriodSeconds: 1,
    containers: [{name: "filler", image: "10.77.0.1:5000/debian:slim", command: ["sleep", "1d"], resources: {requests: {memory: $memory}}}]}}' |
    kubectl -n kube-system create -f -
  kubectl -n kube-system wait --for=condition=Ready pod/filler --timeout=120s
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
start_kubernetes 3.6.18
allow_changes
kubectl label namespace "$NAMESPACE" pod-security.kubernetes.io/enforce=restricted
create_statefulset team https 'pod.securityContext = {runAsUser: 1001, fsGroup: 1001, runAsNonRoot: true, seccompProfile: {type: "RuntimeDefault"}}
  | etcd.securityContext = {allowPrivilegeEscalation: false, capabilities: {drop: ["ALL"]}}
  | etcd.resources.limits = {cpu: "375m", memory: "384Mi"}'
pod_etcdctl team-0 put kept yes
pod_etcdctl team-0 user add root --no-password
pod_etcdctl team-0 auth enable
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=root -keyout "$WORK/root.key" -out "$WORK/root.crt" \
  -CA "$WORK/ca.crt" -CAkey "$WORK/ca.key" -addext basicConstraints=CA:FALSE
SET_TLS=(--cacert "$WORK/ca.crt" --cert "$WORK/root.crt" --key "$WORK/root.key")

"${IN_NET[@]}" "$TESTS/tools/idle-proxy" 16443 10.77.0.11 6443 20 &
on_exit stop_child $!
wait_for 10 "the load balancer listens" "${IN_NET[@]}" bash -c ': </dev/tcp/127.0.0.1/16443'
jq '.clusters[0].cluster += {server: "https://127.0.0.1:16443", "tls-server-name": "kubernetes"}' "$KUBECONFIG" >"$WORK/balanced.conf"
export KUBECONFIG=$WORK/balanced.conf no_proxy=127.0.0.1 NO_PROXY=127.0.0.1

log "a backup is test-restored without a password"
import_statefulset team "-client-cert=$WORK/root.crt" "-client-key=$WORK/root.key"
run_expect 0 quorate backup
assert_contains "$(quorate backup list -json)" "test restore"

log "a quota that is too small is refused with what the run needs"
set_quota 1125m 1152Mi
declare_version 3.6.18
plan_refused statefulset-access 768Mi 750m
set_quota $((1125 + 750))m $((1152 + 768))Mi

log "an image that a policy forbids is refused while planning"
kubectl create -f - <<POLICY
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: images}
spec:
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: $NAMESPACE}}
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [pods]}]
  validations:
    - expression: object.spec.containers.all(c, c.image.matches('(etcd:3.5.37-0|debian:[a-z]+)\$'))
      message: unsigned-image
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: images}
spec: {policyName: images, validationActions: [Deny]}
POLICY
wait_for 30 "the policy applies" rejects_image other
plan_refused unsigned-image
declare_version 3.5.37

log "a member is replaced on a full node, by a script that is silent for longer than the load balancer allows"
mkdir -p "$WORK/slow/usr/local/bin"
printf '%s\n' '#!/bin/sh' 'case $* in *.quorate-replaced-*) sleep 30 ;; esac' 'exec /usr/bin/mv "$@"' >"$WORK/slow/usr/local/bin/mv"
chmod +x "$WORK/slow/usr/local/bin/mv"
"$TESTS/fixtures/add-layer" "$("$TESTS/fixtures/helper-image")" "$WORK/slow.tar" 10.77.0.1:5000/debian:slow "$WORK/slow"
"$TESTS/lab/load-image" h1 containerd "$WORK/slow.tar"
sed -i s/debian:slim/debian:slow/ "$SPEC/cluster.hcl"
fill_node
ids=$(member_ids)
run_expect 0 quorate apply -replace=team-1 -auto-approve
assert_settled 3 3.5.37
assert_ne "$(member_ids)" "$ids" "no member was replaced"
assert_eq "$(pod_etcdctl team-1 get kept --print-value-only)" yes "the key"
