#!/usr/bin/env bash
# Compares a change of version by quorate with `kubectl set image` and the rolling update of the StatefulSet.
#
#   tests/bench/statefulset.sh [ROUNDS [DELAY PERIOD]]      default 3, and a readiness probe after 10 s and then every 5 s
#
# Each run upgrades a new StatefulSet from 3.5.37 to 3.6.18 under the writing client. The node has the images, and quorate has
# an empty cache. Each member requests a quarter of a processor, as in Bitnami's chart.
# Quorate has its default settings, except that it soaks for SOAK, or not at all. Needs root for the lab.
#
# The members share this machine's processors with the control plane, the container runtime and quorate. MEMBERS_FIRST=1 gives them
# real-time priority under both tools, which stands in for nodes that have processors to spare.
set -euo pipefail
QUORATE_PROFILE=${QUORATE_PROFILE:-release}
. "$(dirname "$0")/../prelude.sh"
use_support containers statefulset

rounds=${1:-3} delay=${2:-10} period=${3:-5}
need_root
. "$TESTS/bench/lib.sh"

by_kubectl() {
  kubectl set image statefulset/kv etcd=10.77.0.1:5000/etcd:3.6.18-0
  kubectl rollout status statefulset/kv
}
by_quorate() { run_expect 0 quorate apply -auto-approve; }

put_members_first() {
  local pid lab
  # shellcheck disable=SC2016 # the inner shell expands it
  lab=$(LAB_DIR=$LAB_DIR bash -c '. "$0" && echo "$lab_id"' "$TESTS/lab/lib.sh")
  while sleep 1; do
    for pid in $(pgrep -f '^etcd --name=kv-'); do
      grep -qs "/quorate-$lab/" "/proc/$pid/cgroup" || continue
      # With cgroup v1, only the root group may have real-time threads.
      [[ ! -d /sys/fs/cgroup/cpu ]] || echo "$pid" >/sys/fs/cgroup/cpu/cgroup.procs || continue
      chrt --all-tasks --fifo --pid 1 "$pid" || continue
    done
  done
}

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
  # The kubelet is still removing the helper pods.
  sleep 4
  stop_writer load
  assert_settled 3 3.6.18
  echo "$1 $seconds $(json "$WORK/load/verdict" .longest_stall_ms)" >>"$WORK/rows"
  delete_statefulset kv
  rm -r "$SPEC"
}

start_kubernetes 3.6.18
allow_changes
if [[ -n ${MEMBERS_FIRST:-} ]]; then
  put_members_first &
  on_exit stop_child $!
fi
for ((round = 1; round <= rounds; round++)); do
  measure kubectl
  measure quorate
done >&2

cat "$WORK/rows"
echo "median time: kubectl $(median kubectl 2) s, quorate $(median quorate 2) s, ratio $(ratio quorate kubectl 2)"
echo "longest write stall: kubectl $(largest kubectl 3) ms, quorate $(largest quorate 3) ms"
