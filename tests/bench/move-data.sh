#!/usr/bin/env bash
# Compares a member's downtime during a move of its data with that during `systemctl restart`, on three lab hosts.
#
#   tests/bench/move-data.sh [ROUNDS [MEGABYTES]]
#
# Needs root for the lab, and ten times the data on disk.
QUORATE_PROFILE=${QUORATE_PROFILE:-release}
. "$(dirname "$0")/../prelude.sh"
use_support containers moves
. "$TESTS/bench/lib.sh"
. "$TESTS/bench/data.sh"

rounds=${1:-3}
megabytes=${2:-2000}

restart_each() {
  local host
  for host in h1 h2 h3; do
    on_host "$host" systemctl restart etcd
    wait_for 120 "$host is healthy" on_host "$host" curl -fsS http://127.0.0.1:2379/health
    sleep 3
  done
}

make_snapshot 3.5.37 "$megabytes"
"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
start_lab 3
lab_etcd 3.5.37 --config env
prepare_hosts
load_snapshot
rm "$WORK/large.db"
import_lab bench
add_to_cluster "release { url = \"file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz\" }"
for host in h1 h2 h3; do add_disk "$host" /mnt/fast; done
start_writer bench "$ENDPOINTS"
for ((round = 1; round <= rounds; round++)); do
  downtimes restart 2379 "h1 h2 h3" restart_each
  declare_data_dir "/mnt/fast/etcd$round"
  downtimes move 2379 "h1 h2 h3" apply_spec
  for host in h1 h2 h3; do on_host "$host" 'find /var/lib /mnt/fast -name "*.quorate-moved-*" -prune -exec rm -r {} +'; done
  rm -r "$SPEC"/.quorate/backups/2*
done
stop_writer bench
echo "median downtime of a member: restart $(median restart 3) s, move $(median move 3) s, ratio $(ratio move restart 3)"
jq -r 'select(.entry == "outcome") | "  \(.took_ms) ms \(.effect.operation.type // .effect.effect)"' "$(journal)"
