#!/usr/bin/env bash
# Compares `plan` on three hosts without open connections against three parallel ssh logins, alternating between the
# two.
#
#   tests/bench/cold-plan.sh [RUNS]      default 21; needs root for the lab
#
# The cluster has been running for a while, and quorate has observed it once, so its file cache is warm.
set -euo pipefail
QUORATE_PROFILE=release
# shellcheck source=tests/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
# shellcheck source=tests/specs/lib.sh
. "$TESTS/specs/lib.sh"

rounds=${1:-21}
need_root
(cd "$REPO" && cargo build --release --example writer --bin quorate 2>&1 | tail -n 1)
"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20
start_lab 3
lab_etcd 3.1.20
use_lab_spec cold adopt
sleep 10
quorate plan -var release=3.1.20 >/dev/null

logins() {
  local host
  for host in 1 2 3; do "${IN_NET[@]}" ssh -F "$SPEC/ssh_config" "10.77.0.1$host" true & done
  wait
}
median() { sort -n | awk '{ v[NR] = $1 } END { print v[int((NR + 1) / 2)], v[NR] }'; }
took() { awk -v a="$1" -v b="$EPOCHREALTIME" 'BEGIN { printf "%.3f\n", b - a }'; }

for ((round = 1; round <= rounds; round++)); do
  begin=$EPOCHREALTIME
  logins
  took "$begin" >>"$WORK/logins"
  begin=$EPOCHREALTIME
  quorate plan -var release=3.1.20 >/dev/null
  took "$begin" >>"$WORK/plan"
done
printf 'plan on three cold hosts: %s s (median, slowest); three parallel logins: %s s; %s runs\n' \
  "$(median <"$WORK/plan")" "$(median <"$WORK/logins")" "$rounds"
