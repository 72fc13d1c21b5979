#!/usr/bin/env bash
# Clears NOSPACE on each minor version, by raising the quota and by compacting, with a crash in each run.
# suite: nightly 3.3.27
# suite: nightly 3.4.23
# suite: nightly 3.5.37
# suite: nightly 3.7.5
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance

for release in "$@"; do
  log "$release"
  "$TESTS/fixtures/release-dir" "$RELEASES" "$release"
  use_process_spec "v$release" "release = \"$release\"" 'settings_policy = "rewrite"' 'soak = "300ms"'
  run_expect 0 quorate apply -auto-approve
  for key in 1 2 3 4 5; do put_megabyte "$key"; done
  set_variable settings '{ quota-backend-bytes = "4Mi" }'
  run_expect 0 quorate apply -auto-approve
  fill_quota

  log "defragmenting alone makes no room, so the alarm stays"
  run_expect 1 quorate defrag -auto-approve
  assert_contains "$OUT" "still no room"
  assert_contains "$(m1_etcdctl alarm list)" NOSPACE

  log "raise the quota"
  set_variable settings '{ quota-backend-bytes = "24Mi" }'
  kill_at outcome stop apply
  apply "$release"
  assert_writable

  log "compact and defragment"
  fill_quota
  kill_at intent defragment defrag -compact
  run_expect 0 quorate defrag -compact -auto-approve
  assert_writable

  log "restart"
  kill_at outcome stop restart
  run_expect 0 quorate restart -auto-approve
  run_expect 0 quorate drift
  "$TESTS/cluster/stop" "$SPEC"
done
