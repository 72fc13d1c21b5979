#!/usr/bin/env bash
# Brings back a deleted namespace under a real API server and controller manager, as docs/how-to/deleted-keys.md shows.
# Then restores the whole cluster under them, which the API server must notice.
# suite: full
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support members recover follow s3

SERVER=$("$TESTS/fixtures/conda" kubernetes-server=1.34.3) CLIENT=$("$TESTS/fixtures/conda" kubernetes-client=1.34.3)
K=$WORK/control-plane
k() { "$CLIENT/kubectl" "--kubeconfig=$K/config" "--cache-dir=$K/cache" --request-timeout=30s "$@"; }
as_user() {
  run_expect "$1" env -C "$SPEC" "$QUORATE" "${@:2}"
  printf '%s\n' "$OUT" >>"$WORK/printed"
}

start_kubernetes() {
  local port
  port=$("$TESTS/tools/free-ports" 1)
  mkdir "$K"
  openssl genrsa -out "$K/accounts.key" 2048 2>/dev/null
  echo 'dummy,admin,1,system:masters' >"$K/tokens"
  jq -n --arg key "$(head -c 32 /dev/urandom | base64)" '{apiVersion: "apiserver.config.k8s.io/v1", kind: "EncryptionConfiguration",
    resources: [{resources: ["secrets"], providers: [{aescbc: {keys: [{name: "key", secret: $key}]}}]}]}' >"$K/encryption"
  k config set-cluster test "--server=https://127.0.0.1:$port" --insecure-skip-tls-verify >/dev/null
  k config set-credentials admin --token=dummy >/dev/null
  k config set-context test --cluster=test --user=admin >/dev/null
  k config use-context test >/dev/null
  "$SERVER/kube-apiserver" "--etcd-servers=$(endpoint m1)" --bind-address=127.0.0.1 --advertise-address=127.0.0.1 \
    --endpoint-reconciler-type=none "--secure-port=$port" "--cert-dir=$K" "--token-auth-file=$K/tokens" \
    --service-cluster-ip-range=10.96.0.0/16 "--encryption-provider-config=$K/encryption" --service-account-issuer=https://127.0.0.1 \
    "--service-account-key-file=$K/accounts.key" "--service-account-signing-key-file=$K/accounts.key" >"$K/api.log" 2>&1 </dev/null &
  on_exit kill -9 $!
  wait_for 120 "the API server" k get --raw /readyz
  "$SERVER/kube-controller-manager" "--kubeconfig=$K/config" --secure-port=0 --leader-elect=false \
    "--service-account-private-key-file=$K/accounts.key" >"$K/controllers.log" 2>&1 </dev/null &
  on_exit kill -9 $!
  wait_for 120 "the controllers" k get serviceaccount default
}

# define PLURAL KIND SCOPE
define() {
  jq -n --arg plural "$1" --arg kind "$2" --arg scope "$3" '{apiVersion: "apiextensions.k8s.io/v1", kind: "CustomResourceDefinition",
    metadata: {name: "\($plural).example.com"}, spec: {group: "example.com", scope: $scope, names: {plural: $plural, kind: $kind},
    versions: [{name: "v1", served: true, storage: true, schema: {openAPIV3Schema: {type: "object"}}}]}}' | k create -f -
  k wait --for=condition=Established "crd/$1.example.com"
}
# create KIND NAME [OPTION...]
create() { jq -n --arg kind "$1" --arg name "$2" '{apiVersion: "example.com/v1", kind: $kind, metadata: {name: $name}}' | k create -f - "${@:3}"; }
objects() { k -n shop get secret,configmap,service,deployment,serviceaccount,widget -o json | jq -r '.items[].metadata.uid' | sort; }
has_pod() { [[ -n $(k -n shop get pods -o name) ]]; }
is_gone() { prints_nothing k get "$@" --ignore-not-found -o name; }

one_member kubernetes 3.5.37 'verify = "hash"'
start_service recorder -follow
log_reaches 1
start_kubernetes
{
  define widgets Widget Namespaced
  # The key of this object has the namespace's name where that of a built-in object has its namespace.
  define shop Shop Cluster
  create Shop cluster-wide
  for namespace in shop shop2; do
    k create namespace "$namespace"
    k -n "$namespace" create secret generic db --from-literal=password=hush
  done
  k -n shop create deployment web --image=web
  k -n shop create service clusterip web --tcp=80
  create Widget one -n shop
} >/dev/null
wait_for 60 "a pod" has_pod
wait_for 60 "the default objects" k -n shop get configmap/kube-root-ca.crt serviceaccount/default
before=$(objects)

log "the namespace is deleted, and so are two objects outside it"
k delete namespace shop --timeout=180s >/dev/null
k delete shop cluster-wide >/dev/null
k -n shop2 delete secret db >/dev/null
log_reaches "$(revision)"
as_user 0 backup log -namespace=shop -limit=2
read -ra suggested < <(sed -n 's/^ *quorate \(restore .*\)/\1/p' <<<"$OUT")
good=${suggested[2]#*=}
for options in "-prefix=/registry/secrets/shop/ -deletions" "-live -namespace=shop"; do
  # shellcheck disable=SC2086 # several options
  run_expect 0 quorate backup log $options -json
  assert_eq "$(json "$WORK/OUT" '.undo[].arguments | join(" ")')" "${suggested[*]:1}" "the undo with $options"
done
run_expect 1 quorate restore -namespace=shop "-to-revision=$((good + 1))"
assert_contains "$OUT" "already have a deletionTimestamp"
run_expect 1 quorate restore -prefix=/registry/secrets/shop/ "-to-revision=$good"
assert_contains "$OUT" "add -namespace=shop"

log "it comes back from the change log, and stays"
ctl m1 compact "$(revision)" >/dev/null
as_user 0 "${suggested[@]}" -auto-approve
# The controllers have seen the restored objects once they have deleted a later namespace.
k create namespace later >/dev/null
k delete namespace later --timeout=180s >/dev/null
assert_eq "$(k get namespace shop -o 'jsonpath={.status.phase}') $(objects)" "Active $before" "the namespace and its objects"
assert_eq "$(k -n shop get secret db -o 'jsonpath={.data.password}' | base64 -d)" hush "the secret"
{ is_gone shop cluster-wide && is_gone -n shop2 secret db; } || fail "an object outside the namespace was restored"

log "a namespace that is still being deleted is refused"
k -n shop patch configmap kube-root-ca.crt -p '{"metadata": {"finalizers": ["example.com/stuck"]}}' >/dev/null
k delete namespace shop --wait=false >/dev/null
wait_for 60 "the secret is deleted" is_gone -n shop secret db
run_expect 1 quorate restore -namespace=shop "-to-revision=$good" -auto-approve
assert_contains "$OUT$ERR" "Kubernetes is still deleting the namespace shop"

log "a whole restore bumps the revision"
stop_service
run_expect 0 quorate restore "-to-revision=$good" -auto-approve
(($(revision) > 1000000000)) || fail "the revision is $(revision)"
is_in_cache() { k get --raw '/api/v1/namespaces/shop2/secrets?resourceVersion=0' | jq -e '.items | length == 1'; }
wait_for 60 "the API server's cache has the restored data" is_in_cache

[[ -z ${QUORATE_PRINTED:-} ]] || cp "$WORK/printed" "$QUORATE_PRINTED"
assert_pages_show "$WORK/printed" deleted-keys#restore-a-kubernetes-namespace
