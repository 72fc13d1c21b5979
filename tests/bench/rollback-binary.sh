#!/usr/bin/env bash
# Measures the downtime of a member whose new binary is killed. Upgrades three lab hosts from 3.1.20 to 3.2.32 under a
# writing client, sends SIGKILL to the first member's new process during its soak, and measures until the member is
# healthy on its old binary.
#
#   tests/bench/rollback-binary.sh [RUNS]
#
# Prints one line per run, and the median. Needs root for the lab.
QUORATE_PROFILE=release
. "$(dirname "$0")/../prelude.sh"
use_support faults

runs=${1:-7}
need_root
. "$TESTS/bench/lib.sh"

http_get() { "${IN_NET[@]}" curl -fsS -m 1 "http://10.77.0.1${1#h}:2379/$2" 2>/dev/null; }
runs_new() { http_get "$1" version | grep 3.2.32; }
back() { http_get "$1" version | grep 3.1.20 && http_get "$1" health | grep true; }

# Kills the current member's new binary, and sets $DOWNTIME to its downtime in milliseconds.
one() {
  local host killed
  begin 3.2.32
  wait_in_run "a new binary is running" at outcome start
  host=$(current_member)
  wait_in_run "$host is serving" runs_new "$host"
  # shellcheck disable=SC2016 # the host expands it
  killed=$(on_host "$host" 'kill -KILL $(systemctl show -p MainPID --value etcd.service) && date +%s%N')
  wait_for 60 "$host is back on its old binary" back "$host"
  DOWNTIME=$((($(date +%s%N) - killed) / 1000000))
  ended 1 "runs its old binary again"
  assert_eq "$(rolled_back_members)" "$host" "rolled-back members"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
start_lab 3
lab_etcd 3.1.20
use_lab_spec killed adopt
sed -i 's/soak = "1s"/soak = "30s"/' "$SPEC/cluster.hcl"
# shellcheck disable=SC2153 # from etcd.env
start_writer killed "$ENDPOINTS" "${WRITER_TLS[@]}"
for ((round = 1; round <= runs; round++)); do
  one
  echo "downtime $DOWNTIME ms" | tee -a "$WORK/rows"
done
stop_writer killed
cut -d' ' -f2 "$WORK/rows" | sort -n | awk '{ v[NR] = $1 }
  END { printf "median of %d: %d ms (fastest %d, slowest %d)\n", NR, NR % 2 ? v[(NR + 1) / 2] : (v[NR / 2] + v[NR / 2 + 1]) / 2, v[1], v[NR] }'
