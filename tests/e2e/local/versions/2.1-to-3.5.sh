#!/usr/bin/env bash
# Upgrades from 2.1.1 to 3.5.37 in one apply under writing clients, with v2 keys from the start and v3 keys as soon as
# 3.0 serves them. All keys are present at the end and in each rung's backup. 3.4 is configured to keep serving v2, and
# log entries from 2.1 that 3.5 cannot replay are cleared.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

runs() { find "$SPEC/.quorate/runs" -name journal.jsonl | wc -l; }
serves_v3() { [[ $(curl -fsS -m 2 "$(endpoint m1)/version" | text_field etcdcluster) == 3.* ]] && etcdctl3 put data/first v3; }
# Prints which stores each backup contains, oldest first.
backups() {
  local manifest
  for manifest in "$SPEC"/.quorate/backups/*/manifest.json; do
    jq -r '[if .v2 then "v2" else empty end, if .v3 then "v3" else empty end] | join("+")' "$manifest"
  done | paste -sd' '
}

# The restore command in each report produces a plan, which the test declines.
backups_can_be_restored() {
  local report command number=0
  for report in "$SPEC"/.quorate/runs/*/report.html; do
    command=$(sed -n 's/.*<pre>quorate .*\(restore [^<]*\)<.*/\1/p' "$report")
    [[ -n $command ]] || continue
    read -ra command <<<"$command"
    run_expect 1 "$TESTS/tools/on-a-terminal" $'no\n' "$QUORATE" -chdir="$SPEC" "${command[@]}"
    assert_contains "$OUT" "restore was not approved: nothing was changed"
    number=$((number + 1))
  done
  assert_eq "$number" 8 "backups with a command"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 2.1.1 2.2.5 2.3.8 3.0.17 3.1.20 3.2.32 3.3.27 3.4.23 3.5.37
use_process_spec upgrade 'soak = "0s"' 'v2_settle = "0s"' 'via = { "3.4" = "3.4.23" }' 'keep = 20' 'settings = { snapshot-count = "20000" }'
apply 2.1.1
put_data_v2 "$(endpoint m1)"
V2=$(data_v2 "$(endpoint m2)")
refused 3.5.37 v2-users-set-enable-v2 "in the later rung from 3.3.27 to 3.4.23: the cluster has 5 v2 keys" \
  "or declare 3.3.27 to stop before this rung"
run_expect 2 quorate plan -detailed-exitcode -var release=3.5.37 -var settings_policy=rewrite
assert_contains "$OUT" "2.1.1 -> 2.2.5 -> 2.3.8 -> 3.0.17 -> 3.1.20 -> 3.2.32 -> 3.3.27 -> 3.4.23 -> 3.5.37"
assert_contains "$OUT" "+--enable-v2=true"
assert_contains "$OUT" "clears log-from-before-3.0"

start_writer v2 "$(endpoints)" --api v2
in_background apply -auto-approve -var release=3.5.37 -var settings_policy=rewrite
wait_for 120 "3.0 serves the v3 API" serves_v3
put_data_v3
V3=$(data_v3)
start_writer v3 "$(endpoints)" --api v3
run_ended 0
assert_eq "$(grep -c '^Done in ' "$WORK/run")" 8 "rungs done"
stop_writer v2
stop_writer v3
at_version 3.5.37
assert_no_changes 3.5.37
for member in m1 m2 m3; do assert_eq "$(data_v2 "$(endpoint "$member")")" "$V2" "v2 data of $member"; done
assert_eq "$(data_v3)" "$V3" "v3 data"
assert_eq "$(backups)" "v2 v2 v2 v2+v3 v2+v3 v2+v3 v2+v3 v2+v3" "backup contents"
backups_can_be_restored
refused 3.6.18 no-v2-content "v2 keys"
echo "note: $(runs) runs from 2.1.1 to 3.5.37, with v2 keys"
