#!/usr/bin/env bash
# A drill from a copy of the spec, with the same name, pin and store, reports its figures and leaves production as it was.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support identity follow pages

"$TESTS/fixtures/release-dir" "$RELEASES" "$IDENTITY_VERSION"
create_cluster prod prod
prod_identity=$(identity)
record_until_now prod
m1 put order 1
await_log prod
stop_service
backup=$(quorate backup list -json | jq -r '.backups[-1].id')
describe_prod() { at prod running && list_files "$STORE" "$WORK/prod/members/m1/data.quorate.json" "$WORK/prod/.quorate/runs"; }
before=$(describe_prod)

log "the refusals name the edit"
refuses cluster-identity restore -as-copy -auto-approve -to-time=latest
assert_contains "$ERR" "without that state"
check_out prod unedited
refuses cluster-identity restore -as-copy -auto-approve -to-time=latest
assert_contains "$ERR" "spare host"
refuses cluster-identity destroy -copy -auto-approve
declare_cluster drill prod
pin "$prod_identity"
run_expect 1 quorate restore -auto-approve -to-time=latest
assert_contains "$ERR" "-as-copy"

log "the drill"
run_expect 0 env -C "$SPEC" "$QUORATE" restore -as-copy -to-time=latest -auto-approve
page_shows how-to/rebuild#practice-with-a-copy "quorate restore -as-copy -to-time=latest -auto-approve" '2,/^Plan:/'
assert_eq "$(m1 get order --print-value-only)" 1 "the write that only the log has"
assert_contains "$(<"$(dirname "$(journal)")/report.html")" "data age"
copy_identity=$(identity)
assert_ne "$copy_identity" "$prod_identity" "the copy has the identity of its source"
m1 put owner drill
run_expect 0 quorate plan -detailed-exitcode
run_expect 0 env -C "$SPEC" "$QUORATE" destroy -copy -auto-approve
page_shows how-to/rebuild#practice-with-a-copy "quorate destroy -copy -auto-approve" '2,/^Plan:/'
assert_all_shown how-to/rebuild#practice-with-a-copy
assert_no_output "processes of the copy" running

log "the next night, in a new checkout"
rm -r "$SPEC/.quorate"
run_expect 0 quorate destroy -copy -auto-approve
assert_contains "$OUT" "No changes."
run_expect 0 quorate restore -as-copy -auto-approve -json "$backup"
jq -es 'last.summary.drill | .served_after_ms > 0 and .newest_write_age_ms > 0 and .resumed == false' "$WORK/OUT"
assert_eq "$(owner)" prod "the data of the second copy"
assert_eq "$(describe_prod)" "$before" "production and its store"

log "the backups of a copy are not those of its source"
m1 put owner drill
back_up
copy_backup=$(back_up)
at prod run_expect 0 quorate backup verify "$backup"
at prod refuses backup-of-another-cluster restore -auto-approve "$copy_backup"
at prod run_expect 0 quorate status
refuses backup-of-another-cluster restore -auto-approve "$backup"
rm -r "$SPEC/.quorate"
run_expect 0 quorate destroy -auto-approve
assert_eq "$(find "$SPEC/members" -name db | wc -l)" 2 "databases of the two drills, which both have writes of their own"

log "a copy under another name, while the source is down"
at prod stop_manually m1
declare_cluster staging staging
run_expect 0 quorate restore -as-copy -copy-of=prod -auto-approve -to-time=latest
assert_eq "$(owner)" prod "the data of the renamed copy"
run_expect 0 quorate status
assert_contains "$OUT" "copy of prod"

log "without a pin, the copy's backups are not taken for the source's"
declare_cluster unpinned prod
refuses backup-of-another-cluster restore -auto-approve "$(basename "$(printf '%s\n' "$STORE"/2* | tail -n 1)")"
run_expect 2 quorate status
assert_contains "$OUT" "such as $backup"

log "a real rebuild in the directory of a drill ignores the copies"
SPEC=$WORK/drill
refuses cluster-is-new apply -auto-approve
run_expect 0 quorate restore -accept=old-members-stopped -auto-approve -to-time=latest
assert_contains "$OUT" "Keep them off"
assert_eq "$(owner) $(identity)" "prod $prod_identity" "the rebuilt cluster"
at prod start_manually m1
wait_for 20 "the old member serves" at prod responds m1
run_expect 2 quorate status
assert_contains "$OUT" "has forked"

for release in bb56b655 82c32f8b; do
  log "a store that $release has written"
  mkdir "$WORK/state-$release"
  tar -C "$WORK/state-$release" -xzf "$TESTS/compat/$release/identity/state.tar.gz"
  STORE=$WORK/state-$release/.quorate/backups declare_cluster "released-$release" test
  run_expect 0 quorate restore -as-copy -auto-approve -to-time=latest "-age-key=$TESTS/compat/ed257fed/identity.txt"
  assert_eq "$(m1 get --prefix /in- --print-value-only | xargs)" "1 2" "the keys of its base and its log"
done
