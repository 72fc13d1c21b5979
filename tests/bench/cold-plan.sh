#!/usr/bin/env bash
# Compares the `plan` of an upgrade from 3.5 to 3.6, on three hosts without open connections, against three parallel ssh
# logins, alternating between the two.
#
#   tests/bench/cold-plan.sh [RUNS]      default 21; needs root for the lab
#
# The cluster has been running for a while, and quorate has observed it once, so its file cache is warm.
set -euo pipefail
QUORATE_PROFILE=release
. "$(dirname "$0")/../prelude.sh"

rounds=${1:-21}
need_root
. "$TESTS/bench/lib.sh"
"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.33 3.6.14 >/dev/null
start_lab 3
lab_etcd 3.5.33
use_lab_spec cold adopt
sleep 10

logins() {
  local host
  for host in 1 2 3; do "${IN_NET[@]}" ssh -F "$SPEC/ssh_config" "10.77.0.1$host" true & done
  wait
}
plan() { quorate plan -var release=3.6.14 >/dev/null; }

plan
for ((round = 1; round <= rounds; round++)); do
  for kind in logins plan; do
    begin=$EPOCHREALTIME
    "$kind"
    echo "$kind $(seconds_since "$begin")" >>"$WORK/rows"
  done
done
echo "medians of $rounds runs: plan $(median plan 2) s, three parallel logins $(median logins 2) s"
