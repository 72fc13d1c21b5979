#!/usr/bin/env bash
# Compares a static pod's downtime when quorate changes its version with editing the tag in the manifest in place.
#
#   tests/bench/static-pod.sh [ROUNDS]
#
# Three kubeadm hosts have the images of two patch releases. Each round changes one follower's tag by hand and back, then
# has quorate take all three members to the other release. Downtime is the longest time in which a member did not answer
# a health check, sent every 50 ms. Prints each figure, then the medians and their ratio. Needs root for the lab.
set -euo pipefail
QUORATE_PROFILE=${QUORATE_PROFILE:-release}
# shellcheck source=tests/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
# shellcheck source=tests/specs/lib.sh
. "$TESTS/specs/lib.sh"
# shellcheck source=tests/specs/containers.sh
. "$TESTS/specs/containers.sh"

rounds=${1:-1} current=3.5.16 other=3.5.33
need_root
[[ $QUORATE_PROFILE != release ]] || (cd "$REPO" && cargo build --release --bin quorate 2>&1 | tail -n 1)

# Runs on a host until the file `stop` exists, then prints the longest time between two healthy answers. It starts no
# process, so that it leaves the processors to kubelet.
# shellcheck disable=SC2016 # the host expands these
monitor='rm -f stop; exec {tick}<> <(:); last= longest=0
healthy() {
  { printf "GET /health HTTP/1.0\r\n\r\n" >&3 && read -rt 1 -u 3 _ status _ && [[ $status == 200 ]]; } 3<>/dev/tcp/127.0.0.1/2381
}
while :; do
  if healthy 2>/dev/null; then
    now=${EPOCHREALTIME/./}
    [[ -n $last ]] || echo started
    ((now - ${last:-now} <= longest)) || longest=$((now - last))
    last=$now
    [[ ! -e stop ]] || break
  fi
  read -rt 0.05 -u "$tick"
done
echo "$longest"'

# measure KIND "HOST..." CMD...: runs CMD, and records the downtime of each HOST.
measure() {
  local kind=$1 hosts=$2 host pids=()
  shift 2
  for host in $hosts; do
    on_host "$host" bash -s <<<"$monitor" >"$WORK/$host.monitor" &
    pids+=($!)
    wait_for 20 "the monitor on $host starts" grep started "$WORK/$host.monitor"
  done
  "$@"
  for host in $hosts; do on_host "$host" touch stop; done
  wait "${pids[@]}"
  for host in $hosts; do
    awk -v row="$kind $host" 'END { printf "%s %.2f\n", row, $1 / 1e6 }' "$WORK/$host.monitor" | tee -a "$WORK/rows"
    rm "$WORK/$host.monitor"
  done
}

ask() { "${IN_NET[@]}" curl -fsS -m 2 "${CURL_TLS[@]}" "https://10.77.0.1${1#h}:2379/$2"; }
runs() { sleep 0.2 && ask "$1" version | grep "\"etcdserver\":\"$2\""; }
follower() { if ask h2 metrics | grep -x 'etcd_server_is_leader 0' >/dev/null; then echo h2; else echo h3; fi; }

# edit_tag HOST VERSION
edit_tag() {
  on_host "$1" "cd /etc/kubernetes && sed 's/\(image: .*etcd:\).*/\1$2-0/' manifests/etcd.yaml >etcd.new && mv etcd.new manifests/etcd.yaml"
  wait_for 40 "$1 runs $2" runs "$1" "$2"
}

median() { awk -v kind="$1" '$1 == kind { print $3 }' "$WORK/rows" | sort -n |
  awk '{ v[NR] = $1 } END { print NR % 2 ? v[(NR + 1) / 2] : (v[NR / 2] + v[NR / 2 + 1]) / 2 }'; }

start_lab 3 --containers
lab_install static-pods "$current" --preload "$other"
import_lab bench
for ((round = 1; round <= rounds; round++)); do
  host=$(follower)
  measure in-place "$host" edit_tag "$host" "$other"
  measure in-place "$host" edit_tag "$host" "$current"
  measure quorate "h1 h2 h3" change_version "$other"
  read -r current other <<<"$other $current"
done

echo
awk -v by_hand="$(median in-place)" -v quorate="$(median quorate)" 'BEGIN {
  printf "median downtime of a member: tag edited in place %.1f s, quorate %.1f s\n", by_hand, quorate
  printf "ratio quorate / in place: %.2f\n", quorate / by_hand }'
