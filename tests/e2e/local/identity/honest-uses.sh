#!/usr/bin/env bash
# The uses that look like a mix-up and are none: a restore by hand, another name, a seed, and a store for two clusters.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support follow identity
accept data-of-another-cluster

"$TESTS/fixtures/release-dir" "$RELEASES" "$IDENTITY_VERSION"
etcdutl=$("$TESTS/fixtures/get" "$IDENTITY_VERSION")/etcdutl
create_cluster prod etcd
prod_identity=$(identity)
prod_backup=$(back_up)

log "a restore by hand, which changes the cluster ID and lowers the revision"
m1 put later write >/dev/null
run_expect 0 quorate drift
old_id=$(cluster_id)
peer_url=$(m1 member list -w json | jq -r '.members[0].peerURLs[0]')
stop_manually m1
mv "$SPEC/members/m1/data" "$WORK/old-data"
"$etcdutl" snapshot restore "$STORE/$prod_backup/snapshot.db" --name m1 --data-dir "$SPEC/members/m1/data" \
  --initial-cluster "m1=$peer_url" --initial-advertise-peer-urls "$peer_url" --initial-cluster-token by-hand 2>/dev/null
start_manually m1
wait_for 20 "m1 serves again" responds m1
assert_ne "$(cluster_id)" "$old_id" "the restore has kept the cluster ID"
run_expect 0 quorate restart -auto-approve
assert_eq "$(identity)" "$prod_identity" "the identity after a restore by hand"

log "another name for the same members"
check_out prod renamed
sed -i 's/^cluster "etcd"/cluster "main"/' "$SPEC/cluster.hcl"
run_expect 0 quorate restart -auto-approve
refuses cluster-identity restore -auto-approve "$STORE/$prod_backup"
pin "$prod_identity"
run_expect 0 quorate restore -auto-approve "$STORE/$prod_backup"
SPEC=$WORK/prod
run_expect 0 quorate restart -auto-approve
prod_backup=$(back_up)

log "a second cluster with the name, in the same store"
create_cluster staging etcd -new-cluster
staging_identity=$(identity)
back_up >/dev/null
staging_backup=$(back_up)
assert_file "$STORE/$prod_backup/manifest.json"
run_expect 0 quorate backup list -json
assert_eq "$(json "$WORK/OUT" '[.backups[].id] | join(" ")')" "$staging_backup" "staging's backups"
run_expect 1 quorate restore -auto-approve "$prod_backup"
assert_eq "$(owner)" staging "staging's data after a refusal"

log "each has a recorder, and staging's is the later one"
services=()
for dir in prod staging; do
  SPEC=$WORK/$dir
  start_service "$dir" -follow
  services+=("$SERVICE")
  log_reaches 1
done
for dir in prod staging; do
  SPEC=$WORK/$dir
  log_reaches "$(m1 put recorded "$dir" -w json | jq .header.revision)"
done
for SERVICE in "${services[@]}"; do stop_service; done
SPEC=$WORK/prod
run_expect 0 quorate restore -auto-approve -to-time=latest
assert_eq "$(m1 get recorded --print-value-only)" prod "the data that 'latest' restores"
prod_backup=$(back_up)

log "staging is seeded from prod's backup"
SPEC=$WORK/staging
run_expect 0 quorate restore -auto-approve "$STORE/$prod_backup"
assert_eq "$(owner) $(identity)" "prod $staging_identity" "staging's data and identity"
run_expect 0 quorate drift
SPEC=$WORK/prod
run_expect 0 quorate drift

log "a state and hosts from before identities"
rm "$SPEC/members/m1/data.quorate.json"
jq 'del(.identity, .tracks_identity)' "$SPEC/.quorate/as-left-etcd.json" >"$WORK/baseline"
cp "$WORK/baseline" "$SPEC/.quorate/as-left-etcd.json"
run_expect 0 quorate drift
run_expect 0 quorate apply -auto-approve
assert_file "$SPEC/members/m1/data.quorate.json"
