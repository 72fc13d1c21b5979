# shellcheck shell=bash
# Steps for tests of a Helm release with Bitnami's layout. Source it after tests/support/statefulset.sh. The caller sets SET, CHART
# and VALUES, which are Helm's options.

UPSTREAM=10.77.0.1:5000/etcd

helm() {
  kubectl config view --raw >"$WORK/admin.conf"
  HOME=$WORK KUBECONFIG=$WORK/admin.conf "${IN_NET[@]}" "$("$TESTS/fixtures/conda" kubernetes-helm=4.2.0)/helm" -n "$NAMESPACE" "$@"
}

# install_release [OPTION...]: installs or upgrades it, and waits until Kubernetes has replaced the pods.
install_release() {
  helm upgrade --install "$SET" "$CHART" "${VALUES[@]}" "$@" >/dev/null
  kubectl rollout status "statefulset/$SET" --timeout=15m
}

# load_script_image NAME VERSION DIR: loads an image like Bitnami's on h1. It has Debian, etcd and the scripts in DIR.
load_script_image() {
  local scripts=/opt/bitnami/scripts/etcd
  install -D -t "$3/opt/bitnami/etcd/bin" "$("$TESTS/fixtures/get" "$2")"/etcd*
  # Bitnami has a build of its own, with another digest.
  echo >>"$3/opt/bitnami/etcd/bin/etcd"
  install -d -m 775 "$3"/opt/bitnami/etcd/{conf,conf.default,certs}
  "$TESTS/fixtures/add-layer" "$("$TESTS/fixtures/helper-image")" "$WORK/image.tar" "10.77.0.1:5000/$1" "$3" "{
    \"User\": \"1001\", \"Env\": [\"PATH=/opt/bitnami/etcd/bin:/usr/bin\", \"BITNAMI_APP_NAME=etcd\"],
    \"Entrypoint\": [\"$scripts/entrypoint.sh\"], \"Cmd\": [\"$scripts/run.sh\"]}"
  "$TESTS/lab/load-image" h1 containerd "$WORK/image.tar"
}

# install_own_chart NAME VERSION [OPTION...]: installs tests/support/chart, with a root password.
# shellcheck disable=SC2034 # for tests/support/statefulset.sh
install_own_chart() {
  SET=$1 SCHEME=http SET_TLS=() SET_LOGIN=() CHART=$TESTS/support/chart VALUES=(--set "image.tag=$2-debian-12-r3" "${@:3}")
  load_own_image "$2" r3
  VOLUME_TYPE=local create_volumes data
  kubectl create secret generic kv-password --from-literal=root=hush
  install_release
  pod_etcdctl "$SET-0" user add root:hush
  pod_etcdctl "$SET-0" auth enable
  SET_LOGIN=(--user root:hush)
}
load_own_image() {
  install -D -t "$WORK/root/opt/bitnami/scripts/etcd" "$TESTS"/support/chart/scripts/*
  load_script_image "bitnami/etcd:$1-debian-12-$2" "$1" "$WORK/root"
}

member_ids() { pod_etcdctl "$SET-0" --endpoints="$(pod_url "$SET-1")" member list | cut -d, -f1,3 | xargs; }
pod_images() { kubectl get pods -l statefulset.kubernetes.io/pod-name -o json | jq -r --arg set "$SET" \
  '[.items[] | select(.metadata.generateName // .metadata.name | startswith($set)).spec.containers[0].image] | unique[]' | xargs; }
declare_image() { add_to_cluster "release { image = \"$1\" }"; }
declare_no_image() { sed -i '/release { image/d' "$SPEC/cluster.hcl"; }
written_file() { echo "$SPEC/.quorate/charts/etcd/$1"; }

# upgrade_as_named VERSION: upgrades with quorate, and then the release with the tag that the plan has named.
upgrade_as_named() {
  local ids
  ids=$(member_ids)
  declare_version "$1"
  run_expect 0 quorate apply -auto-approve
  VALUES+=(--set "image.tag=$(tr -s ' \n' ' ' <<<"$OUT" | grep -oP 'set image.tag to \K\S+')")
  assert_settled 3 "$1"
  assert_eq "$(member_ids)" "$ids" "the members"
  install_release
  assert_settled 3 "$1"
}

# Has Kubernetes replace all pods, so that the chart's scripts meet the data that quorate has left.
return_to_scripts() {
  local ids
  ids=$(member_ids)
  kubectl delete pods "$SET"-{0,1,2}
  wait_for 180 "the pods are ready" has_ready_pods "$SET" 3
  assert_eq "$(member_ids)" "$ids" "the members"
}

# restore_under_load VERSION: the client's writes since the backup are lost, as intended.
restore_under_load() {
  local backup
  pod_etcdctl "$SET-0" put state before
  run_expect 0 quorate backup
  backup=$(newest_backup)
  pod_etcdctl "$SET-0" put state after
  write_to_pods start_writer doomed
  run_expect 0 quorate restore -auto-approve "$backup"
  # shellcheck disable=SC2154 # set by start_writer
  stop_child "$writer_doomed"
  assert_settled 3 "$1"
  assert_eq "$(pod_etcdctl "$SET-2" get state --print-value-only)" before "the restored key"
}

grow_and_shrink() {
  declare_pod "$SET-3"
  run_expect 0 quorate apply -auto-approve
  assert_settled 4 "$1"
  declare_pod_absent "$SET-3"
  run_expect 0 quorate apply -auto-approve
  assert_settled 3 "$1"
  sed -i "/member \"$SET-3\"/,/}/d" "$SPEC/cluster.hcl"
}

# recover_from_last_pod VERSION DATABASE
recover_from_last_pod() {
  pod_etcdctl "$SET-2" put survives yes
  damage_pod 0 "$2"
  damage_pod 1 "$2"
  wait_for 90 "status suggests a recovery" status_has " recover"
  run_expect 0 quorate recover -auto-approve
  assert_settled 3 "$1"
  assert_eq "$(pod_etcdctl "$SET-0" get survives --print-value-only)" yes "the recovered key"
}

# leave_bitnami COUNT VERSION
leave_bitnami() {
  local ids
  ids=$(member_ids)
  declare_image "$UPSTREAM:\${version}-0"
  run_expect 0 quorate apply -auto-approve
  assert_contains "$OUT" "Bitnami's scripts"
  assert_settled "$1" "$2"
  assert_eq "$(pod_images)" "$UPSTREAM:$2-0" "the images"
  assert_eq "$(member_ids)" "$ids" "the members"
  assert_not_contains "$(kubectl logs "$SET-0")" ETCD_ROOT_PASSWORD=
}

# keep_with_helm COUNT VERSION FILE [OPTION...]: upgrades the release with a file that quorate has written.
keep_with_helm() {
  helm get values "$SET" -o yaml >"$WORK/own-values.yaml"
  VALUES=(-f "$WORK/own-values.yaml" -f "$(written_file "$3")")
  install_release "${@:4}"
  assert_eq "$(pod_images)" "$UPSTREAM:$2-0" "the images"
  declare_version "$2"
  assert_settled "$1" "$2"
}
