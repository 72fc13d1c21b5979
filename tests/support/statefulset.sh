# shellcheck shell=bash
# Helpers for tests with etcd in a StatefulSet, on the lab's Kubernetes. Source it after tests/support/lib.sh.

NAMESPACE=${NAMESPACE:-default}
kubectl() { on_host h1 "kubectl -n $NAMESPACE $(printf '%q ' "$@")"; }

# start_kubernetes [IMAGE...]: starts $NODES nodes, or one, with DNS. They have etcd 3.5.37, the helper image and these images.
# shellcheck disable=SC2120 # the images are optional
start_kubernetes() {
  local node
  start_lab "${NODES:-1}" --containers
  # OpenShift enables this plugin.
  LAB_KUBEADM_EXTRA='apiServer: {extraArgs: [{name: enable-admission-plugins, value: "NodeRestriction,OwnerReferencesPermissionEnforcement"}]}' \
    lab_install kubernetes 3.5.37 "$("$TESTS/fixtures/helper-image")" "$@"
  on_host h1 'cat >/root/coredns' <"$("$TESTS/fixtures/conda" coredns=1.8.4)/coredns"
  on_host h1 sh -e <<'HOST'
cat >/root/Corefile <<CONFIG
.:53 {
  bind 10.96.0.10
  kubernetes cluster.local in-addr.arpa {
    kubeconfig /root/.kube/config kubernetes-admin@kubernetes
  }
}
CONFIG
chmod +x /root/coredns
ip addr add 10.96.0.10/32 dev lo
systemd-run -u coredns /root/coredns -conf /root/Corefile
iptables -P FORWARD ACCEPT
HOST
  "${IN_NET[@]}" ip route add 10.244.0.0/24 via 10.77.0.11
  "${IN_NET[@]}" ip route add 10.96.0.10 via 10.77.0.11
  ((${NODES:-1} == 1)) || "$TESTS/lab/join-kubernetes" 3.5.37 "$("$TESTS/fixtures/helper-image")" "$@"
  for node in $(seq "${NODES:-1}"); do share_processors "h$node"; done
  create_account
  use_kubernetes
}

share_processors() {
  on_host "$1" sh -e <<'HOST'
# On a real node, all services share one weight against the pods. With cgroup v1, a lab host gives that weight to each thread.
if [ -w /sys/fs/cgroup/cpu/cgroup.procs ]; then
  cd /sys/fs/cgroup/cpu
  mkdir -p system.slice
  for pid in $(cat cgroup.procs); do echo "$pid" >system.slice/cgroup.procs 2>/dev/null || true; done
fi
HOST
}

create_account() {
  kubectl create serviceaccount quorate
  kubectl create rolebinding quorate --role=quorate "--serviceaccount=$NAMESPACE:quorate"
  awk '/^```/ { ours = $0 == "```yaml"; if (ours) print "---"; next } ours' "$REPO/docs/how-to/statefulsets.md" | kubectl apply -f -
}

# Sets KUBECONFIG to an account that has only the manual's Role for reading, and logs in by an exec plugin. Commands behind
# WITH_POD_NAMES resolve the pods' names, which quorate itself cannot.
use_kubernetes() {
  printf '%s\n' "nameserver 10.96.0.10" "search $NAMESPACE.svc.cluster.local" "options ndots:2" >"$WORK/resolv.conf"
  # shellcheck disable=SC2016 # the inner shell expands these
  WITH_POD_NAMES=("${IN_NET[@]}" env no_proxy='*' NO_PROXY='*' unshare -m sh -c 'mount --bind "$0" /etc/resolv.conf && exec "$@"' "$WORK/resolv.conf")
  local api=client.authentication.k8s.io/v1
  kubectl create token quorate --duration=6h | jq -R --arg api $api '{apiVersion: $api, kind: "ExecCredential", status: {token: .}}' >"$WORK/token.json"
  export KUBECONFIG=$WORK/kubeconfig no_proxy=10.77.0.11 NO_PROXY=10.77.0.11
  kubectl config view --raw -o json | jq --arg api $api --arg file "$WORK/token.json" \
    '.users[0].user = {exec: {apiVersion: $api, command: "cat", args: [$file], interactiveMode: "Never"}}' >"$KUBECONFIG"
}

# Adds the manual's Role for changing.
allow_changes() { kubectl create rolebinding quorate-changes --role=quorate-changes "--serviceaccount=$NAMESPACE:quorate"; }

# create_statefulset NAME SCHEME [JQ_FILTER]: starts three members of $VERSION. The filter changes the StatefulSet, and may use
# `pod` and `etcd` for the paths of the pods' spec and container.
create_statefulset() {
  local version=${VERSION:-3.5.37} replicas number
  SET=$1 SCHEME=$2 SET_TLS=() SET_LOGIN=()
  [[ $SCHEME == http ]] || create_certificates
  create_volumes data
  jq -n --arg namespace "$NAMESPACE" --arg name "$1" --arg scheme "$2" --arg version "$version" -f "$TESTS/support/statefulset.jq" |
    jq "def pod: .spec.template.spec; def etcd: pod.containers[0]; .items[0] |= (${3:-.}) | .items |= reverse" | kubectl apply -f -
  replicas=$(set_field .spec.replicas)
  wait_for 180 "the pods of $1 are ready" has_ready_pods "$1" "$replicas"
  # A new cluster is ready some seconds before it has decided its version, and a test starts from a settled cluster.
  for ((number = 0; number < replicas; number++)); do
    wait_for 30 "$1-$number knows the cluster version" has_cluster_version "$1-$number" "${version%.*}.0"
  done
}

# has_cluster_version POD VERSION
has_cluster_version() {
  "${WITH_POD_NAMES[@]}" curl -fsS -m 2 "${SET_TLS[@]}" "$(pod_url "$1")/version" | jq -e --arg version "$2" '.etcdcluster == $version'
}

# create_volumes CLAIM: gives five pods of $SET a file system each, at /volumes/POD of the nodes in turn. Like a new disk, it belongs
# to root. With VOLUME_TYPE=local, fsGroup applies to it. Otherwise every account may write to it.
create_volumes() {
  local number node type=${VOLUME_TYPE:-hostPath} mode=1777
  [[ $type == hostPath ]] || mode=755
  for number in 0 1 2 3 4; do
    node=$(node_of $number)
    on_host "$node" "mkdir -p /volumes/$SET-$number && mount -t tmpfs -o size=2g,mode=$mode none /volumes/$SET-$number" </dev/null
    jq -n --arg namespace "$NAMESPACE" --arg pod "$SET-$number" --arg claim "$1" --arg node "$node" --arg type "$type" '{
      apiVersion: "v1", kind: "PersistentVolume", metadata: {name: $pod},
      spec: {
        accessModes: ["ReadWriteOnce"], capacity: {storage: "10Gi"}, ($type): {path: "/volumes/\($pod)"},
        claimRef: {namespace: $namespace, name: "\($claim)-\($pod)"},
        nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: "kubernetes.io/hostname", operator: "In", values: [$node]}]}]}}
      }}'
  done | kubectl apply -f -
}
node_of() { echo "h$(($1 % ${NODES:-1} + 1))"; }

delete_statefulset() {
  local pod
  kubectl delete --ignore-not-found "statefulset/$1" "service/$1" secret/kv-{tls,password}
  for pod in $(kubectl get pods -o name); do kubectl patch "$pod" -p '{"metadata": {"finalizers": null}}' || true; done
  kubectl delete pods --all --grace-period=1
  kubectl delete pvc,pv --all
  on_host h1 "umount -l /volumes/$1-* || true"
}

# etcd's gateway, which the writer uses, rejects a client certificate with a common name.
create_certificates() {
  local request=(openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes)
  "${request[@]}" -subj /CN=ca -keyout "$WORK/ca.key" -out "$WORK/ca.crt" 2>/dev/null
  "${request[@]}" -subj /O=members -keyout "$WORK/tls.key" -out "$WORK/tls.crt" -CA "$WORK/ca.crt" -CAkey "$WORK/ca.key" \
    -addext basicConstraints=CA:FALSE -addext "subjectAltName=IP:127.0.0.1,DNS:*.$SET.$NAMESPACE.svc.cluster.local" 2>/dev/null
  tar -C "$WORK" -c ca.crt tls.crt tls.key | on_host h1 tar -x
  kubectl create secret generic kv-tls --from-file={ca.crt,tls.crt,tls.key}
  SET_TLS=(--cacert "$WORK/ca.crt" --cert "$WORK/tls.crt" --key "$WORK/tls.key")
}

# A filter that gives the pods the password of `enable_login`.
# shellcheck disable=SC2034 # for the caller
WITH_PASSWORD='etcd.env += [{name: "ETCD_BCRYPT_COST", value: "4"},
  {name: "ETCD_ROOT_PASSWORD", valueFrom: {secretKeyRef: {name: "kv-password", key: "root", optional: true}}}]'
enable_login() {
  kubectl create secret generic kv-password --from-literal=root=hush
  pod_etcdctl "$SET-0" user add root:hush
  pod_etcdctl "$SET-0" auth enable
  SET_LOGIN=(--user root:hush)
}
has_ready_pods() { [[ $(kubectl get statefulset "$1" -o 'jsonpath={.status.readyReplicas}') == "$2" ]] || { sleep 1 && false; }; }

# pod_etcdctl POD ARG...
pod_etcdctl() {
  # The default of 2 s includes the check of the password, which takes longer on a busy node.
  local patience=(--dial-timeout=20s --command-timeout=20s)
  "${WITH_POD_NAMES[@]}" "$("$TESTS/fixtures/get" 3.5.37)/etcdctl" --endpoints="$(pod_url "$1")" "${patience[@]}" \
    "${SET_TLS[@]}" "${SET_LOGIN[@]}" "${@:2}"
}
pod_url() { echo "$SCHEME://$1.${SET_SERVICE:-$SET}.$NAMESPACE.svc.cluster.local:${2:-2379}"; }

# write_to_pods start_writer|launch_writer NAME [OPTION...]
write_to_pods() {
  local IN_NET=("${WITH_POD_NAMES[@]}")
  "$1" "$2" "$(pod_url "$SET-0"),$(pod_url "$SET-1"),$(pod_url "$SET-2")" --api v3 "${SET_TLS[@]/--cacert/--ca}" "${SET_LOGIN[@]}" "${@:3}"
}

set_field() { kubectl get statefulset "$SET" -o json | jq -cr "$1"; }
pod_uids() { kubectl get pods "$@" -o json | jq -r '(.items // [.])[].metadata.uid' | xargs; }

# assert_settled COUNT VERSION: asks etcd for that many voters of the version, and Kubernetes for a StatefulSet with nothing of a
# run left, and no rollout pending.
assert_settled() {
  local voters
  voters=$(pod_etcdctl "$SET-0" endpoint status --cluster -w json | jq -r 'map(.Status) | unique_by(.header.member_id)
    | map(select(.isLearner | not).version) | "\(length) \(unique[])"')
  assert_eq "$voters" "$1 $2" "the voters"
  wait_for 30 "$1 pods are ready" has_ready_pods "$SET" "$1"
  assert_eq "$(set_field '[.spec.replicas, .status.updatedReplicas, .spec.updateStrategy.type, .metadata.annotations["quorate/rollout"]]')" \
    "[$1,$1,\"${STRATEGY:-RollingUpdate}\",null]" "the StatefulSet"
  local objects trace
  objects=$(kubectl get statefulsets,pods -o json)
  for trace in force-new-cluster quorate/stopped safe-to-evict; do assert_not_contains "$objects" "$trace"; done
  assert_not_contains "$(kubectl get statefulset "$SET" -o 'jsonpath={.metadata.managedFields[*].manager}')" quorate
  assert_eq "$(kubectl get pods -l quorate/helper-of -o json | jq '[.items[] | select(.metadata.deletionTimestamp | not)] | length')" 0 "helper pods"
  run_expect 0 quorate plan -detailed-exitcode
}

# kill_at PATTERN DELAY COMMAND...: kills quorate that many seconds after its journal has a line with the pattern.
kill_at() {
  in_background "${@:3}" -auto-approve
  journal_reaches "$RUN" 1 "$1"
  sleep "$2"
  kill -9 "$RUN" || true
  run_ended 137
}

# damage_pod NUMBER FILE: cuts that database in the pod's volume short, and crashes its etcd.
damage_pod() {
  on_host "$(node_of "$1")" sh -s "/volumes/$SET-$1/$2" <<'HOST'
pids=$(for pid in $(pgrep -x etcd); do find -L "/proc/$pid/fd" -maxdepth 1 -samefile "$1" -printf "$pid\n"; done)
kill -STOP $pids && truncate -s 8192 "$1" && kill -9 $pids
HOST
}
status_has() { sleep 1 && has_text "$(quorate status || true)" "$1"; }
version_of_pod() { pod_etcdctl "$1" endpoint status -w json | jq -er '.[0].Status.version'; }
newest_backup() { quorate backup list -json | jq -r '.backups[-1].id'; }

declare_pod() { add_to_cluster "member \"$1\" { address = \"$1\" }"; }
declare_pod_absent() { sed -i "s/member \"$1\" {\(.*\)}/member \"$1\" {\n\1\nstate = \"absent\"\n  }/" "$SPEC/cluster.hcl"; }

# import_statefulset NAME [OPTION...]: sets SPEC, with the line that the import offers for a minor upgrade.
import_statefulset() {
  SPEC=$WORK/$1
  mkdir "$SPEC"
  kubectl patch role quorate-changes --type=json -p "[{\"op\": \"add\", \"path\": \"/rules/0/resourceNames/-\", \"value\": \"$1\"}]"
  run_expect "${IMPORT_STATUS:-0}" quorate import "-namespace=$NAMESPACE" "-release=file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz" "${@:2}" "statefulset/$1"
  [[ -n ${IMPORT_STATUS:-} ]] || run_expect 0 quorate plan -detailed-exitcode
  sed -i 's|runtime "statefulset" {|&\n    helper_image = "10.77.0.1:5000/debian:slim"|; s/# accept = /accept = /' "$SPEC/cluster.hcl"
  add_to_cluster 'rollout {\n    settings = "rewrite"\n    soak = "0s"\n  }'
}

# wait_for_cause KIND MEMBER TEXT: waits until that is the only cause, with TEXT in its evidence.
wait_for_cause() { wait_for 120 "the cause is $1" has_only_cause "$@"; }
has_only_cause() {
  sleep 1
  quorate status -json >"$WORK/status.json" || true
  jq -c .status.causes "$WORK/status.json"
  jq -e --arg kind "$1" --arg member "$2" --arg text "$3" \
    '.status.causes | map([.kind, .members]) == [[$kind, [$member]]] and (.[0].evidence | contains([$text]))' "$WORK/status.json"
}
