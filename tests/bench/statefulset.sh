#!/usr/bin/env bash
# Compares a change of version by quorate with `kubectl set image` and the rolling update of the StatefulSet.
#
#   tests/bench/statefulset.sh [ROUNDS [DELAY PERIOD]]      default 3, and a readiness probe after 10 s and then every 5 s
#
# Each run upgrades a new StatefulSet from 3.5.37 to 3.6.18 under the writing client. The node has the images, and quorate has
# an empty cache. Each member requests a quarter of a processor, as in Bitnami's chart.
# Quorate has its default settings, except that it soaks for SOAK, or not at all. Needs root for the lab.
set -euo pipefail
QUORATE_PROFILE=${QUORATE_PROFILE:-release}
# shellcheck source=tests/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
# shellcheck source=tests/support/lib.sh
. "$TESTS/support/lib.sh"
# shellcheck source=tests/support/containers.sh
. "$TESTS/support/containers.sh"
# shellcheck source=tests/support/statefulset.sh
. "$TESTS/support/statefulset.sh"

rounds=${1:-3} delay=${2:-10} period=${3:-5}
need_root
# shellcheck source=tests/bench/lib.sh
. "$TESTS/bench/lib.sh"

by_kubectl() {
  kubectl set image statefulset/kv etcd=10.77.0.1:5000/etcd:3.6.18-0
  kubectl rollout status statefulset/kv
}
by_quorate() { run_expect 0 quorate apply -auto-approve; }

measure() {
  local started seconds
  create_statefulset kv http "etcd.readinessProbe += {initialDelaySeconds: $delay, periodSeconds: $period}
    | etcd.resources.requests.cpu = \"250m\""
  import_statefulset kv
  sed -i "s/soak = .*/soak = \"${SOAK:-0s}\"/" "$SPEC/cluster.hcl"
  declare_version 3.6.18
  write_to_pods start_writer load --interval-ms 20
  started=$EPOCHREALTIME
  "by_$1"
  seconds=$(seconds_since "$started")
  kubectl wait --for=delete pods --selector=quorate/helper-of --timeout=60s
  stop_writer load
  assert_settled 3 3.6.18
  echo "$1 $seconds $(json "$WORK/load/verdict" .longest_stall_ms)" >>"$WORK/rows"
  delete_statefulset kv
  rm -r "$SPEC"
}

start_kubernetes 3.6.18
allow_changes
for ((round = 1; round <= rounds; round++)); do
  measure kubectl
  measure quorate
done >&2

cat "$WORK/rows"
echo "median time: kubectl $(median kubectl 2) s, quorate $(median quorate 2) s, ratio $(ratio quorate kubectl 2)"
echo "longest write stall: kubectl $(largest kubectl 3) ms, quorate $(largest quorate 3) ms"
