#!/usr/bin/env bash
# The old member returns after a rebuild. Both sides report the fork and keep their own data, until one is accepted.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support identity follow pages
accept old-members-stopped

reports_fork() {
  run_expect 2 quorate status -json
  assert_eq "$(json "$WORK/OUT" '[.status.causes[].kind] | join(" ")')" forked "the causes"
  run_expect 2 quorate drift
  assert_contains "$OUT" "has forked"
  assert_not_contains "$OUT" "lost data"
  assert_not_contains "$OUT" "quorate restore"
}

"$TESTS/fixtures/release-dir" "$RELEASES" "$IDENTITY_VERSION"
create_cluster old prod
first=$(back_up)
stop_manually m1

log "the rebuild names the old member"
declare_cluster new prod
run_expect 0 quorate restore -auto-approve "$first"
assert_contains "$OUT" "Keep them off"
m1 put owner new
run_expect 0 quorate drift

log "it returns"
at old start_manually m1
wait_for 20 "the old member serves" at old responds m1
at old reports_fork
at new reports_fork

log "each side plans, backs up and restores for itself"
new_backup=$(back_up)
[[ -d $STORE/$first ]] || fail "the new branch has pruned the only backup of the old one"
old_backup=$(at old back_up)
[[ -d $STORE/$new_backup && -d $STORE/$first ]] || fail "the old branch has pruned a backup of the new one"
at old run_expect 0 quorate plan -detailed-exitcode
at old refuses backup-of-another-cluster restore -auto-approve "$new_backup"
refuses backup-of-another-cluster restore -auto-approve "$old_backup"
at old m1 put owner damaged
at old run_expect 0 quorate restore -auto-approve "$old_backup"
assert_eq "$(at old owner) $(owner)" "old new" "the data of both sides"

log "one command settles it"
run_expect 2 env -C "$SPEC" "$QUORATE" status
page_shows how-to/identity#a-fork "quorate status" '/^\+-/,$'
run_expect 0 quorate state accept "$(cluster_id)"
run_expect 0 quorate drift
at old reports_fork
assert_contains "$OUT" "given up"
assert_all_shown how-to/identity#a-fork

log "the choice can be changed"
at old run_expect 0 quorate state accept "$(at old cluster_id)"
at old run_expect 0 quorate status
reports_fork

log "a fork with two recorders"
STORE=$WORK/second-store
create_cluster west shop
record_until_now west
stop_service
stop_manually m1
declare_cluster east shop
run_expect 0 quorate restore -auto-approve -to-time=latest
record_until_now east
at west start_manually m1
wait_for 20 "the old member serves" at west responds m1
record_until_now west
for site in east west; do
  at "$site" m1 put owner "written-in-$site"
  await_log "$site"
done
for site in east west; do
  check_out "$site" "fresh-$site"
  reports_fork
  run_expect 0 quorate backup export -to-time=latest -out=latest.db
  assert_eq "$(grep -aoE 'written-in-(ea|we)st' "$SPEC/latest.db" | sort -u)" "written-in-$site" "the latest data of $site"
done

log "unattended work waits"
sed -i 's/^  rollout {/  maintenance {\n    defrag {}\n  }\n&/' "$SPEC/cluster.hcl"
run_expect 2 quorate maintain -auto-approve
assert_contains "$OUT$ERR" "has forked"

log "on empty hosts, the user has to choose"
declare_cluster third shop
run_expect 0 quorate backup list
assert_contains "$OUT" "for branch original"
refuses cluster-identity restore -auto-approve -to-time=latest
assert_contains "$ERR" "-branch=original"
refuses cluster-identity restore -as-copy -auto-approve -to-time=latest
run_expect 0 quorate restore -as-copy -auto-approve -to-time=latest -branch=original
assert_eq "$(owner)" written-in-west "the data of the chosen branch"
