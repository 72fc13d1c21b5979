#!/usr/bin/env bash
# Rollback points that cannot form a cluster together are refused before any member is stopped: a point without its WAL,
# points from before a restore (which created a different cluster), and points that an earlier rollback abandoned.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support restore
accept locks-go-back revisions-go-back

# refused_points TEXT [TO CURRENT]
refused_points() {
  local before
  before=$(running)
  run_expect 1 quorate rollback -points -to "${2:-3.1.20}" -auto-approve -var "release=${3:-3.2.32}"
  assert_contains "$OUT$ERR" "$1"
  assert_output "$before" "processes after a refusal" running
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32 3.3.27
use_process_spec lives 'soak = "0s"' 'verify = "hash"'
apply 3.1.20
put_data_v3
apply 3.2.32
backup=$(quorate backup list -json -var release=3.2.32 | jq -r '.backups[-1].id')

log "a point without its WAL"
point=$(find "$SPEC/members/m2" -maxdepth 1 -type d -name 'data.quorate-*-v3.1.20')
mv "$point/member/wal" "$WORK/wal"
refused_points "WAL and snapshot files, but had"
mv "$WORK/wal" "$point/member/wal"

log "points from before a restore"
run_expect 0 quorate restore -auto-approve -var release=3.2.32 "$backup"
refused_points "a restore has since changed the cluster ID"
run_expect 1 quorate rollback -auto-approve -var release=3.2.32 -json
assert_eq "$(json "$WORK/OUT" '.points_missing | length')" 3 "members without a point of this cluster"
"$TESTS/cluster/stop" "$SPEC"

log "abandoned points"
use_process_spec forked 'soak = "0s"' 'verify = "hash"'
apply 3.1.20
put_data_v3
apply 3.2.32
write_after_v3
apply 3.3.27
metadata=("$SPEC"/members/*/data.quorate-*-v3.2.32.json)
assert_eq "$(jq -s '[length, (map(.member_id) | unique | length), (map(.listed | length) | add)] | @csv' -r "${metadata[@]}")" "3,3,9" \
  "the points' member ids and member lists"
run_expect 0 quorate rollback -points -to 3.2.32 -auto-approve -var release=3.2.32
run_expect 0 quorate rollback -points -to 3.1.20 -auto-approve -var release=3.1.20
assert_eq "$(jq -s 'map(select(.given_up)) | length' "${metadata[@]}")" 3 "points marked as abandoned"
apply 3.2.32
sed -i 's/^  backup {/  rollback_points { enabled = false }\n  backup {/' "$SPEC/cluster.hcl"
apply 3.3.27
refused_points "abandoned by rolling back to an earlier point" 3.2.32 3.3.27
"$TESTS/cluster/stop" "$SPEC"
