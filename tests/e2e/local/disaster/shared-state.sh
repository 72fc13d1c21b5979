#!/usr/bin/env bash
# A drill that may only read the bucket, and a fork whose sides share one state in it.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support identity follow s3
accept old-members-stopped

declare_in_bucket() {
  declare_cluster "$1" "$2"
  sed -i '/^    to = /d' "$SPEC/cluster.hcl"
  use_s3_state
}
objects() { s3 'quorate?list-type=2' | grep -oP '<Contents>.*</Contents>' | sed 's/<Contents>/\n/g' | grep -v staging; }

"$TESTS/fixtures/release-dir" "$RELEASES" "$IDENTITY_VERSION"
start_s3
declare_in_bucket old prod
run_expect 0 quorate apply -auto-approve
m1 put owner old
prod_identity=$(identity)
record_until_now old
stop_service
before=$(objects)

log "the source's state is refused, and not even locked"
declare_in_bucket drill prod
pin "$prod_identity"
refuses cluster-identity restore -as-copy -auto-approve -to-time=latest
assert_contains "$ERR" 'to = "s3://quorate/team/backups"'

log "a drill with read access"
rm "$SPEC/state.hcl"
set_backup 'to = "s3://quorate/team/backups"'
AWS_ACCESS_KEY_ID=reader run_expect 0 quorate restore -as-copy -auto-approve -to-time=latest
assert_eq "$(owner)" old "the data of the copy"
AWS_ACCESS_KEY_ID=reader run_expect 0 quorate destroy -copy -auto-approve
assert_eq "$(objects)" "$before" "the objects in the bucket"

log "a copy under another name in the same state"
declare_in_bucket staging staging
run_expect 0 quorate restore -as-copy -copy-of=prod -auto-approve -to-time=latest
assert_eq "$(owner)" old "the data of the copy"
run_expect 0 quorate destroy -copy -auto-approve
at old run_expect 0 quorate status

log "a fork"
at old stop_manually m1
declare_in_bucket new prod
run_expect 0 quorate restore -auto-approve -to-time=latest
m1 put owner new
at old start_manually m1
wait_for 20 "the old member serves" at old responds m1
for site in old new old new; do
  at "$site" run_expect 2 quorate status -json
  assert_eq "$(json "$WORK/OUT" '[.status.causes[].kind] | join(" ")')" forked "the causes at $site"
  at "$site" run_expect 0 quorate backup
done
for site in old new; do
  SPEC=$WORK/$site
  m1 put owner damaged
  run_expect 0 quorate restore -auto-approve "$(quorate backup list -json | jq -r '.backups[-1].id')"
  assert_eq "$(owner)" "$site" "the restored data"
done
at old stop_manually m1
run_expect 0 quorate state accept "$(cluster_id)"
run_expect 0 quorate status
