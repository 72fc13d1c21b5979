#!/usr/bin/env bash
# Upgrades a three-host kubeadm cluster from 3.5 to 3.6 under a real kube-apiserver, which uses only its own host's
# member, as kubeadm sets it up. A client creates ConfigMaps and watches them throughout. No acknowledged write is lost,
# and the watch delivers every stored one exactly once, in order.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support containers
accept undone-by-kubeadm

api=https://10.77.0.11:6443
maps=$api/api/v1/namespaces/default/configmaps
curl=(curl -sS --noproxy '*' --cacert "$WORK/ca.crt" --cert "$WORK/admin.pem")
request() { "${IN_NET[@]}" "${curl[@]}" -f -m 60 "$@"; }

start_apiserver() {
  "$TESTS/lab/load-image" h1 containerd kube-apiserver
  # shellcheck disable=SC2016 # the host expands these
  on_host h1 'set -e
    for phase in certs/{ca,apiserver,apiserver-kubelet-client,front-proxy-ca,front-proxy-client,sa} kubeconfig/super-admin \
      control-plane/apiserver; do kubeadm init phase ${phase%/*} ${phase#*/} --config kubeadm.yaml; done' >/dev/null
  on_host h1 cat /etc/kubernetes/pki/ca.crt >"$WORK/ca.crt"
  on_host h1 cat /etc/kubernetes/super-admin.conf | awk '/client-(certificate|key)-data/ { print $2 }' |
    while read -r pem; do base64 -d <<<"$pem"; done >"$WORK/admin.pem"
  wait_for 60 "kube-apiserver is ready" request "$api/readyz"
  wait_for 20 "the default namespace exists" request "$api/api/v1/namespaces/default"
}

# Appends the name of each ConfigMap to $WORK/sent, and to $WORK/acknowledged if it was created.
write() {
  local n=0
  until [[ -e $WORK/stop ]]; do
    n=$((n + 1))
    echo "w$n" >>"$WORK/sent"
    if request -o /dev/null -H 'Content-Type: application/json' -d "{\"metadata\":{\"name\":\"w$n\"}}" "$maps"; then
      echo "w$n" >>"$WORK/acknowledged"
    fi
    sleep 0.1
  done
}
has_written() { [[ $(wc -l <"$WORK/acknowledged") -ge $1 ]]; }
watched() { jq -r '[.type, .object.metadata.name // .object.message] | join(" ")' "$WORK/events"; }
has_watched() { watched | grep -Fx "ADDED $1"; }

start_lab 3 --containers
lab_install static-pods 3.5.37
"$TESTS/lab/registry" 3.6.18
start_apiserver
import_lab kubeadm
sed -i '/soak = /d' "$SPEC/cluster.hcl"
apiserver_pid=$(on_host h1 pgrep -x kube-apiserver)

# One request for the whole run, so an interruption shows as missing events.
revision=$(request "$maps" | jq -r .metadata.resourceVersion)
"${IN_NET[@]}" "${curl[@]}" -N -o "$WORK/events" "$maps?watch=1&timeoutSeconds=3600&resourceVersion=$revision" &
on_exit stop_child $!
: >"$WORK/acknowledged"
write &
writer=$!
on_exit stop_child "$writer"
wait_for 20 "the first writes" has_written 10

change_version 3.6.18
assert_eq "$(jq '[.. | objects | select(.watchers > 0)] | length' "$(dirname "$(journal)")/plan.json")" 1 "the gates that wait for the API server"
lab_at_version 3.6.18
wait_for 20 "writes after the upgrade" has_written $(($(wc -l <"$WORK/acknowledged") + 10))
touch "$WORK/stop"
wait "$writer"

# Read from etcd itself, because kube-apiserver serves lists from the cache that also feeds the watch.
"${IN_NET[@]}" "$("$TESTS/fixtures/get" 3.6.18)/etcdctl" --endpoints "${ENDPOINTS##*,}" "${CURL_TLS[@]}" \
  get --prefix --keys-only --sort-by=CREATE /registry/configmaps/default/w | sed -n 's|.*/||p' >"$WORK/stored"
lost=$(sort "$WORK/acknowledged" | comm -23 - <(sort "$WORK/stored") | xargs)
assert_empty "$lost" "acknowledged writes that are lost"
wait_for 20 "the watch delivers the last write" has_watched "$(tail -n 1 "$WORK/stored")"
diff <(sed 's/^/ADDED /' "$WORK/stored") <(watched) || fail "the watch differs from what is stored"
assert_eq "$(on_host h1 pgrep -x kube-apiserver)" "$apiserver_pid" "the pid of kube-apiserver"
echo "note: $(wc -l <"$WORK/sent") writes, $(wc -l <"$WORK/acknowledged") acknowledged, $(wc -l <"$WORK/stored") stored and watched"
