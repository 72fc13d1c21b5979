#!/usr/bin/env bash
# One apply replaces all three machines of a Kubernetes' external etcd, with the hook of examples/kubeadm-external.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support containers lab-members certificates

write() {
  local number=0
  until [[ -e $WORK/stop ]]; do
    number=$((number + 1))
    ! on_host h1 kubectl --request-timeout=10s create configmap "w$number" &>/dev/null || echo "configmap/w$number" >>"$WORK/acknowledged"
    sleep 1
  done
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.6.18
start_lab 7 --containers --tls
lab_etcd 3.6.18 --tls --hosts "h2 h3 h4"
LAB_ETCD_ENDPOINTS=$ENDPOINTS lab_install kubernetes external
SPEC=$WORK/spec
mkdir "$SPEC"
run_expect 0 quorate import "-ssh-config=$LAB_DIR/ssh_config" 10.77.0.12
cp "$REPO/examples/kubeadm-external/update-api-servers" "$SPEC/"
cp "$LAB_DIR/pki/ca.crt" "$SPEC/ca.pem"
cp "$LAB_DIR/pki/ca.key" "$SPEC/ca-key.pem"
declare_ca ca
add_to_cluster "release { url = \"file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz\" }"
add_to_cluster 'rollout { settings = "rewrite" }'
add_to_cluster "hook \"client_urls\" { command = [\"./update-api-servers\", \"-F\", \"$LAB_DIR/ssh_config\", \"--\", \"h1\"] }"
sed -i 's/^  member .*{$/&\n    state = "absent"/' "$SPEC/cluster.hcl"
for host in h5 h6 h7; do declare_host "$host"; done

write &
writer=$!
on_exit stop_child "$writer"
apply_spec
touch "$WORK/stop"
wait "$writer"
for host in h2 h3 h4; do "$TESTS/lab/power" "$host" off; done

on_host h1 kubectl create configmap afterwards
lost=$(sort "$WORK/acknowledged" | comm -23 - <(on_host h1 kubectl get configmaps -o name | sort))
assert_empty "$lost" "lost writes"
endpoints=$(on_host h1 kubectl -n kube-system get configmap kubeadm-config -o yaml | grep -o '10[0-9.]*:2379' | xargs)
assert_eq "$endpoints" "$(echo 10.77.0.1{5,6,7}:2379)" "the endpoints in kubeadm-config"
assert_at_most 10 "$(wc -l <"$WORK/acknowledged")" "too few writes"
echo "note: $(wc -l <"$WORK/acknowledged") acknowledged writes"
