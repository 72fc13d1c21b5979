#!/usr/bin/env bash
# Takes three clusters of one spec through the commands of docs/how-to/fleets.md: create, status,
# backup, drift, shards, and an upgrade in waves.
# suite: default
. "$(dirname "$0")/../../../prelude.sh"
use_support pages fleet

for section in select-clusters apply-in-waves sweep-in-shards; do
  page_text "how-to/fleets#$section" | sed -En 's/^(    |\$ )(quorate .*)/\2/p'
done | sort -u >"$WORK/documented"
# documented STATUS COMMAND [OPTION...]
documented() {
  echo "$2" >>"$WORK/typed"
  run_expect "$1" env "PATH=$BUILD:$PATH" bash -c "cd '$SPEC' && $2 ${*:3}"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
use_fleet_spec 3.5.37
add_cluster eu-1 'labels = { env = "prod" }'
add_cluster eu-2 'labels = { env = "prod" }'
add_cluster test 'labels = { env = "test" }' 'wave = 1'

log "one approval creates all three: the first wave first, and one at a time because they share this host"
run_expect 1 fleet apply -all
assert_contains "$ERR" "apply -all -auto-approve"
run_expect 0 fleet apply -all -auto-approve -json
assert_eq "$(outcomes)" "test=applied eu-1=applied eu-2=applied"
assert_eq "$(runs_in_order)" "+test -test +eu-1 -eu-1 +eu-2 -eu-2"

log "selection"
documented 0 "quorate status -all"
page_shows how-to/fleets#select-clusters "quorate status -all"
assert_row eu-2 "3.5.37 +healthy +1 of 1 member up"
assert_contains "$ERR" "healthy (3/3)"
documented 0 "quorate drift -cluster='eu-*'" -json
assert_eq "$(outcomes)" "eu-1=no-drift eu-2=no-drift"
run_expect 0 fleet status -cluster=eu-1 -json
assert_eq "$(json "$WORK/OUT" .type)" status "the output for one cluster"
run_expect 1 fleet status -select=env=prd
assert_contains "$ERR" "prod, test"
run_expect 1 fleet drift
assert_contains "$ERR" "-all"

log "backups run side by side in one state"
documented 0 "quorate backup -select=env=prod -parallelism=2" -json
assert_eq "$(outcomes)" "eu-1=backed-up eu-2=backed-up"
run_expect 0 fleet backup verify all -json
assert_eq "$(json "$WORK/OUT" .count)" 2 "backups"

log "shards"
run_expect 1 fleet drift -collect
documented 0 "quorate drift -shard=0/2 -sweep=nightly-17" -json
first=$(outcomes)
run_expect 0 fleet drift -shard=1/2 -sweep=nightly-16
run_expect 1 fleet drift -collect -sweep=nightly-17 -prometheus="$WORK/shards.prom"
assert_contains "$OUT" "nightly-16"
assert_contains "$(cat "$WORK/shards.prom")" 'quorate_drift_shard_up{shard="1"} 0'
documented 0 "quorate drift -shard=1/2 -sweep=nightly-17" -json
assert_eq "$(xargs -n 1 <<<"$first $(outcomes)" | sort | xargs)" "eu-1=no-drift eu-2=no-drift test=no-drift" "both shards"
documented 0 "quorate drift -collect -junit=drift.xml"
page_shows how-to/fleets#sweep-in-shards "quorate drift -collect -junit=drift.xml"

log "a cluster that cannot be reached hides no other, and blocks later waves"
add_unreachable_cluster gone 'wave = 1'
run_expect 1 fleet drift -all -var release=3.6.18 -json -junit="$WORK/all.xml" -prometheus="$WORK/all.prom"
assert_eq "$(outcomes)" "eu-1=drifted eu-2=drifted gone=failed test=drifted"
python3 - "$WORK/all.xml" <<'CHECK' || fail "JUnit: $(head -n 5 "$WORK/all.xml")"
import sys, xml.etree.ElementTree as tree
root = tree.parse(sys.argv[1]).getroot()
assert len(root) == 4 and root.get("errors") == "1" and int(root.get("failures")) == len(root.findall(".//failure")) >= 3
CHECK
assert_eq "$(grep '^quorate_drift_up' "$WORK/all.prom" | cut -d' ' -f2 | xargs)" "1 1 0 1" "quorate_drift_up"
scattered=$(grep -v '^#' "$WORK/all.prom" | cut -d'{' -f1 | uniq | sort | uniq -d)
assert_empty "$scattered" "metrics whose samples are apart"
run_expect 1 fleet plan -all -var release=3.6.18 -json -out="$WORK/partial.plan"
assert_eq "$(outcomes)" "gone=refused test=changes eu-1=skipped eu-2=skipped"
assert_no_file "$WORK/partial.plan"
rm "$SPEC/gone.hcl"

log "a saved plan: a cluster that changed since is left alone"
echo 'release = "3.6.18"' >"$SPEC/new.auto.hclvars"
documented 2 "quorate plan -all -out=fleet.plan" -detailed-exitcode
page_shows how-to/fleets#apply-in-waves "quorate plan -all -out=fleet.plan" '/^CLUSTER/,/^3 clusters/!'
assert_row eu-1 "last +3.5.37 -> 3.6.18 +to change +1 member to upgrade"
run_expect 0 fleet apply -cluster=eu-2 -auto-approve
upgraded=$(pid_in eu-2)
documented 1 "quorate apply fleet.plan"
assert_row test applied
assert_row eu-1 applied
assert_row eu-2 "failed +it changed after the plan was approved"
assert_contains "$OUT" "quorate apply -all"
assert_eq "$(version_of test) $(version_of eu-1) $(pid_in eu-2)" "3.6.18 3.6.18 $upgraded"
documented 0 "quorate apply -all" -auto-approve -json
assert_eq "$(outcomes)" "test=no-changes eu-1=no-changes eu-2=no-changes"

assert_eq "$(sort -u "$WORK/typed")" "$(cat "$WORK/documented")" "the commands in the how-to pages"
