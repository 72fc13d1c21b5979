#!/usr/bin/env bash
# Follows docs/how-to/kubernetes-jobs.md for a StatefulSet with TLS and a password, and for kubeadm's own etcd: a backup, a
# defragmentation and a restore of each. The image is a release's, with this build of quorate.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support containers statefulset s3

page=how-to/kubernetes-jobs
IMAGE=$(sed -n 's/^ *image: //p' "$REPO/examples/kubeadm-jobs/jobs.yaml")

# install_jobs EXAMPLE EDIT: copies the example to $SPEC, edits its spec with sed, and runs the page's commands in $NAMESPACE.
install_jobs() {
  SPEC=$WORK/$1
  cp -r "$REPO/examples/$1-jobs" "$SPEC"
  sed -i "$2; s/defrag {}/defrag { min_gain = \"1MB\" }/" "$SPEC/cluster.hcl"
  add_to_cluster "$RELEASE_BLOCK"
  {
    page_blocks $page ini | sed "s/example-etcd/$1/; s/age1.*/$(age-keygen -y "$WORK/key.txt")/; s/KEY_ID\$/dummy/; s/=SECRET/=dummy-secret/"
    printf '%s\n' "AWS_ENDPOINT_URL=http://10.77.0.1:${S3_PORTS[0]}" AWS_EC2_METADATA_DISABLED=true
  } >"$SPEC/jobs.env"
  s3 "$1" -X PUT
  tar -C "$WORK" -c "$1" | on_host h1 tar -C /root -x
  page_blocks $page sh | sed "s/^kubectl /&-n $NAMESPACE /; s/=10m/=2m/" | on_host h1 "cd /root/$1 && sh -e" ||
    fail "the first backup: $(kubectl logs -l job-name=first-backup --tail=40)"
}

# is_defragmented ETCDCTL...: fills and empties the database, runs the job, and asks etcd for the sizes.
is_defragmented() {
  local size
  for _ in $(seq 12); do head -c 1000000 /dev/zero | tr '\0' x | "$@" put /large >/dev/null; done
  "$@" del /large
  "$@" compact --physical "$("$@" get x -w json | jq .header.revision)"
  # etcd counts pages as free only after a later commit.
  "$@" put /small 1 && sleep 1 && "$@" put /small 2
  kubectl create job defrag --from=cronjob/quorate-defrag
  kubectl wait --for=condition=complete --timeout=2m job/defrag || fail "the defragmentation: $(kubectl logs job/defrag)"
  size=$("$@" endpoint status --cluster -w json | jq '[.[].Status.dbSize] | max')
  assert_at_most "$size" 5000000 "the largest database"
}

# restore_outside ENV_FILE OPTION...: runs the page's restore in $SPEC.
restore_outside() {
  local variables
  mapfile -t variables <"$1"
  cp "$WORK/key.txt" "$SPEC/"
  run_expect 0 "${IN_NET[@]}" env no_proxy='*' NO_PROXY='*' "${variables[@]}" \
    "$QUORATE" -chdir="$SPEC" restore -age-key=key.txt -auto-approve "${@:2}" latest
}

run_expect 0 "$REPO/.ci/package" --out "$WORK/dist" --binary "$QUORATE" image
"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
age-keygen -o "$WORK/key.txt" 2>/dev/null
start_kubernetes
gzip -dc "$WORK"/dist/*.tar.gz | on_host h1 ctr -n k8s.io images import -
on_host h1 ctr -n k8s.io images tag "localhost/quorate:${IMAGE##*:}" "$IMAGE"
# The lab has no kube-proxy.
on_host h1 iptables -t nat -A PREROUTING -d 10.96.0.1 -p tcp --dport 443 -j DNAT --to 10.77.0.11:6443

log "the store and the releases, which pods reach on the lab's bridge"
start_s3
"$TESTS/lab/expose" "${S3_PORTS[0]}" &
on_exit stop_child $!
"${IN_NET[@]}" python3 -m http.server -b 10.77.0.1 -d "$RELEASES" 8080 >/dev/null 2>&1 &
on_exit stop_child $!
digest=$(cat "$RELEASES"/etcd-v3.5.37-linux-*.tar.gz | sha256sum | cut -c1-64)
url="http://10.77.0.1:8080/etcd-v\${version}-linux-\${arch}.tar.gz"
RELEASE_BLOCK="release {\n    url = \"$url\"\n    sha256 = { \"3.5.37\" = \"$digest\" }\n  }"

log "a StatefulSet"
create_statefulset kv https "$WITH_PASSWORD"
enable_login
pod_etcdctl kv-0 put /app/config original
install_jobs statefulset ""
is_defragmented pod_etcdctl kv-0
pod_etcdctl kv-0 put /app/config changed
allow_changes
sed -i "s|runtime \"statefulset\" {|&\n    uid = \"$(set_field .metadata.uid)\"\n    helper_image = \"10.77.0.1:5000/debian:slim\"|" "$SPEC/cluster.hcl"
restore_outside "$SPEC/jobs.env"
assert_output original "the restored value" pod_etcdctl kv-1 get --print-value-only /app/config
delete_statefulset kv

log "kubeadm's etcd"
NAMESPACE=kube-system
kubectl create configmap app --from-literal=config=original
# As if kubeadm had upgraded etcd since the spec was written.
install_jobs kubeadm '/cp-[23]/d; s/cp-1/h1/; s/10.0.0.11/10.77.0.11/; s/# rollout/rollout/; s/3.5.37/3.4.45/'
is_defragmented lab_etcdctl
kubectl delete configmap app
import_lab over-ssh
allow_downtime
sed '/^cluster /,$d' "$WORK/kubeadm/cluster.hcl" >"$SPEC/state.hcl"
add_to_cluster "$(sed -n '/^  backup {/,/^  }/p' "$WORK/kubeadm/cluster.hcl" | sed -z 's/\n/\\n/g')"
restore_outside "$WORK/kubeadm/jobs.env"
assert_contains "$(lab_etcdctl get /registry/configmaps/kube-system/app | tr -cd '[:print:]')" original
