#!/usr/bin/env bash
# A restore of v2 keys gives the cluster and every member a new ID, although the etcdctl of 3.5 keeps the old ones.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support restore
accept locks-go-back

ids() { cluster_id m1 && curl -fsS -m 2 "$(endpoint m1)/v2/members" | jq -r '.members[].id'; }

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
for snapshot_count in 10 100000; do
  log "with a raft snapshot every $snapshot_count entries"
  use_process_spec "ids-$snapshot_count" 'release = "3.5.37"' 'soak = "0s"' \
    "settings = { enable-v2 = \"true\", snapshot-count = \"$snapshot_count\" }"
  run_expect 0 quorate apply -auto-approve
  put_data_v2 "$(endpoint m1)"
  put_data_v3
  v2_keys=$(own_v2 m1)
  backup_now 3.5.37
  ids >"$WORK/ids"
  write_after_v2
  restore 3.5.37 -accept=revisions-go-back
  assert_matches_backup - "$v2_keys"
  ids >>"$WORK/ids"
  assert_eq "$(sort -u "$WORK/ids" | wc -l)" 8 "different IDs before and after the restore"
  "$TESTS/cluster/stop" "$SPEC"
done
