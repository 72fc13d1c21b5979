#!/usr/bin/env bash
# Compares a static pod's downtime when quorate changes its version with editing the tag in the manifest in place.
#
#   tests/bench/static-pod.sh [ROUNDS [SOAK]]      default 5, and the default soak
#
# Three kubeadm hosts have the images of two patch releases. Each round changes one follower's tag by hand and back, then
# has quorate take all three members to the other release and roll them back. Downtime is the longest time in
# which a member did not answer a health check, sent every 50 ms. Prints each figure, then the medians. Needs root for the lab.
set -euo pipefail
QUORATE_PROFILE=${QUORATE_PROFILE:-release}
. "$(dirname "$0")/../prelude.sh"
use_support containers

rounds=${1:-5} soak=${2:-} current=3.5.16 other=3.5.33
need_root
. "$TESTS/bench/lib.sh"

ask() { "${IN_NET[@]}" curl -fsS -m 2 "${CURL_TLS[@]}" "https://10.77.0.1${1#h}:2379/$2"; }
runs() { sleep 0.2 && ask "$1" version | grep "\"etcdserver\":\"$2\""; }
follower() { if ask h2 metrics | grep -x 'etcd_server_is_leader 0' >/dev/null; then echo h2; else echo h3; fi; }

# edit_tag HOST VERSION
edit_tag() {
  on_host "$1" "cd /etc/kubernetes && sed 's/\(image: .*etcd:\).*/\1$2-0/' manifests/etcd.yaml >etcd.new && mv etcd.new manifests/etcd.yaml"
  wait_for 40 "$1 runs $2" runs "$1" "$2"
}

start_lab 3 --containers
lab_install static-pods "$current" --preload "$other"
import_lab bench
sed -i "s/soak = .*/${soak:+soak = \"$soak\"}/" "$SPEC/cluster.hcl"
for ((round = 1; round <= rounds; round++)); do
  host=$(follower)
  downtimes in-place 2381 "$host" edit_tag "$host" "$other"
  downtimes in-place 2381 "$host" edit_tag "$host" "$current"
  downtimes quorate 2381 "h1 h2 h3" change_version "$other"
  downtimes rollback 2381 "h1 h2 h3" run_expect 0 quorate rollback -auto-approve
done

echo
awk -v by_hand="$(median in-place 3)" -v quorate="$(median quorate 3)" 'BEGIN {
  printf "median downtime of a member: tag edited in place %.1f s, quorate %.1f s\n", by_hand, quorate
  printf "ratio quorate / in place: %.2f\n", quorate / by_hand }'
echo "longest downtime with quorate: $(largest quorate 3) s, and in a rollback $(largest rollback 3) s"
