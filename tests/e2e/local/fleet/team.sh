#!/usr/bin/env bash
# What a team sees of two clusters: a failed rehearsal, a wait for the lock, and a cluster that is renamed, destroyed and
# removed. Runs the commands for that in docs/how-to/identity.md.
# suite: full
# needs: namespaces
. "$(dirname "$0")/../../../prelude.sh"
use_support fleet rehearse

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
use_fleet_spec
add_cluster etcd
add_cluster staging
run_expect 0 fleet apply -all -auto-approve
page() {
  grep -qxF -e "    quorate $*" -e "\$ quorate $*" "$REPO/docs/how-to/identity.md" || fail "not on the page: $*"
  run_expect 0 fleet "$@"
}

log "-cluster can be repeated, and JSON has the spec's warnings"
TF_VAR_release=3.2.32 run_expect 0 fleet backup -cluster=etcd -cluster=staging -json
assert_eq "$(outcomes)" "etcd=backed-up staging=backed-up"
assert_contains "$(json "$WORK/OUT" 'select(.type == "fleet").spec_warnings[0].help')" QUORATE_VAR_release
run_expect 1 fleet status -cluster=etcd -cluster=stagin
assert_contains "$ERR" 'did you mean "staging"'
run_expect 1 fleet defrag -cluster=etcd -cluster=staging -auto-approve
assert_contains "$ERR" "works on one cluster"
run_expect 2 fleet drift -all -var release=3.2.32
assert_row etcd "3.1.20 +drifted"

log "restart and doctor take -all"
pids=("$(pid_in etcd)" "$(pid_in staging)")
run_expect 0 fleet restart -all -dry-run
assert_eq "$(pid_in etcd) $(pid_in staging)" "${pids[*]}" "the processes after a dry run"
run_expect 0 fleet restart -all -auto-approve -json
assert_eq "$(outcomes)" "etcd=applied staging=applied"
assert_ne "$(pid_in etcd)" "${pids[0]}" "the member of etcd was not restarted"
assert_ne "$(pid_in staging)" "${pids[1]}" "the member of staging was not restarted"
# A busy machine has slow disks, which is a finding.
fleet doctor -all -for=1s -json >"$WORK/OUT" || assert_eq $? 2 "the exit code"
assert_eq "$(outcomes | sed s/unhealthy/healthy/g)" "etcd=healthy staging=healthy"

log "a failed rehearsal shows wherever the plan does, even in one that was saved before it"
new=(-var release=3.2.32)
run_expect 0 fleet plan -all "${new[@]}" -out="$WORK/before.plan"
run_expect 2 fleet rehearse -cluster=etcd "${new[@]}" -check=false
failed='Rehearsal of 3.1.20 -> 3.2.32 failed'
run_expect 0 fleet show "$WORK/before.plan"
assert_contains "$OUT" "$failed"
run_expect 0 fleet plan -all "${new[@]}" -out="$WORK/fleet.plan"
assert_row etcd "rehearsal FAILED"
assert_row staging "to change +1 member"
run_expect 1 "$TESTS/tools/on-a-terminal" $'no\n' "$QUORATE" -chdir="$SPEC" apply -all "${new[@]}" -accept=rehearsal-failed
assert_contains "$OUT" "The rehearsal FAILED for etcd."
run_expect 1 "$TESTS/tools/on-a-terminal" $'no\n' "$QUORATE" -chdir="$SPEC" apply -cluster=etcd "${new[@]}" -accept=rehearsal-failed
assert_contains "$OUT" "The rehearsal FAILED for etcd."
run_expect 1 fleet apply -check-spec "${new[@]}" "$WORK/fleet.plan"
assert_contains "$(tr -s ' \n' ' ' <<<"$ERR")" "$WORK/fleet.plan -var release=3.2.32 -check-spec -accept=rehearsal-failed"
assert_eq "$(version_of staging)" 3.1.20 "the version of the cluster without a decision"
# As on a machine that has only the file.
mv "$SPEC/.quorate/rehearsals" "$WORK/"
run_expect 0 fleet show -markdown "$WORK/fleet.plan"
assert_contains "$OUT" "[!CAUTION]"
run_expect 0 fleet show -json "$WORK/fleet.plan"
assert_eq "$(json "$WORK/OUT" 'select(.cluster == "etcd").plan.rehearsal.failure.kind')" check-before
mv "$WORK/rehearsals" "$SPEC/.quorate/"

log "-lock-timeout waits for the lock of the state, and for that of a host"
for lock in "$SPEC/.quorate/locks/etcd" "$SPEC/etcd/.quorate/members.lock"; do
  exec {held}>>"$lock"
  flock "$held"
  run_expect 1 fleet backup -cluster=etcd -lock-timeout=1s
  assert_contains "$ERR" "is locked"
  fleet backup -cluster=etcd -lock-timeout=5m >"$WORK/waited" 2>&1 {held}>&- &
  sleep 1.5
  kill -0 $! || fail "it did not wait: $(cat "$WORK/waited")"
  exec {held}>&-
  wait $! || fail "$(cat "$WORK/waited")"
done

log "a renamed cluster"
backups_of() { fleet backup list -cluster="$1" -json | jq -r '[.backups[].id] | join(" ")'; }
backups=$(backups_of etcd)
run_expect 1 fleet state rm etcd
assert_contains "$ERR" "still declares"
sed -i 's/^cluster "etcd"/cluster "prod"/' "$SPEC/etcd.hcl"
run_expect 0 fleet plan -cluster=prod
assert_contains "$OUT" "quorate state mv"
run_expect 0 fleet drift -all
assert_contains "$ERR" "The state has cluster prod under the name etcd"
assert_eq "$(backups_of etcd)" "$backups" "the backups under the old name"
run_expect 1 fleet state mv etcd staging
assert_contains "$ERR" "different cluster IDs"
page state mv etcd prod
assert_contains "$OUT" "Moved 5 runs, 4 backups"
assert_eq "$(backups_of prod)" "$backups" "the backups under the new name"
run_expect 0 fleet backup verify all -cluster=prod
run_expect 0 fleet runs -cluster=prod -json
assert_eq "$(json "$WORK/OUT" .count)" 5 "runs"
run_expect 0 fleet plan -all "${new[@]}"
assert_not_contains "$OUT$ERR" "state mv"
assert_contains "$OUT" "$failed"

log "swapped names mix no records"
rename() { sed -i "s/^cluster \"[a-z]*\"/cluster \"$2\"/" "$SPEC/$1.hcl"; }
rename etcd staging
rename staging prod
run_expect 2 fleet drift -all
assert_contains "$ERR" "earlier names"
run_expect 1 fleet backup -cluster=prod
assert_contains "$ERR" "the cluster that the state calls staging"
run_expect 1 fleet state mv prod staging
rename etcd prod
rename staging staging
run_expect 0 fleet drift -all
[[ -z $ERR ]] || assert_not_contains "$ERR" "the state"

log "a name that is used again"
rename staging legacy
cp "$SPEC/staging.hcl" "$WORK/legacy.hcl"
add_cluster staging
sed -i 's|/staging"|/new-staging"|' "$SPEC/staging.hcl"
mv "$WORK/legacy.hcl" "$SPEC/"
run_expect 1 fleet plan -all
assert_contains "$ERR" "quorate state mv staging legacy"
run_expect 0 fleet state mv staging legacy
run_expect 0 fleet plan -all
assert_row staging "1 member to create"
mv "$SPEC/legacy.hcl" "$SPEC/staging.hcl"

log "another name does not replace a cluster whose disk is missing"
kill -9 "$(pid_in staging)"
mv "$SPEC/staging" "$WORK/unmounted"
rename staging staging
run_expect 1 fleet apply -cluster=staging -auto-approve
assert_contains "$ERR" created-once
mv "$WORK/unmounted" "$SPEC/staging"
run_expect 0 fleet state mv legacy staging

log "a destroyed cluster would come back empty"
run_expect 0 fleet destroy -cluster=prod -auto-approve
final=$(backups_of prod | awk '{ print $NF }')
run_expect 0 fleet plan -cluster=prod
assert_contains "$OUT" "creates it again, empty"
assert_contains "$OUT" "$final"

log "a cluster that the spec no longer declares"
backups=$(backups_of staging)
rm "$SPEC/staging.hcl"
run_expect 0 fleet plan -all -json
assert_eq "$(json "$WORK/OUT" 'select(.type == "fleet").spec_warnings[].summary')" "Cluster staging is in the state, but not in the spec"
run_expect 0 fleet backup list
for backup in $backups; do assert_contains "$OUT" "$backup"; done
page state list
assert_row staging "no +[0-9a-f]+ +[0-9a-f-]+ +3 "
page state rm staging
run_expect 0 fleet plan -all
assert_not_contains "$OUT$ERR" staging
run_expect 0 fleet state list -json
assert_eq "$(json "$WORK/OUT" '[.clusters[].cluster] | join(" ")')" prod
assert_eq "$(backups_of staging)" "$backups" "the backups of a removed cluster"

log "names that differ only in case"
add_cluster Prod
run_expect 0 fleet validate
assert_contains "$OUT" "differ only in case"
