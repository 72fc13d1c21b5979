#!/usr/bin/env bash
# A manual change to an adopted cluster stays a finding until a person accepts it, or the spec lets apply revert it.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"

unit=/etc/systemd/system/etcd.service
environment=/etc/default/etcd
rewriting=(-var settings_policy=rewrite)
# Prints the arguments and the variables of the running member, both spelled as variables.
variables() {
  on_host "$1" "cd /proc/\$(systemctl show -P MainPID etcd.service) && cat cmdline environ" | tr '\0a-z-' '\nA-Z_'
}

# by_hand HOST COMMAND
by_hand() {
  on_host "$1" "$2 && systemctl daemon-reload && systemctl restart etcd.service"
  wait_for 30 "the cluster is healthy" lab_etcdctl endpoint health
}

# drift_finds CHECK=MEMBER...
drift_finds() {
  run_expect 2 quorate drift -json
  assert_eq "$(json "$WORK/OUT" '[.drift.findings[] | .check + "=" + .member] | unique | join(" ")')" "$*" "the findings"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.33 3.5.37
start_lab 3
lab_etcd 3.5.33 --config env
on_host h1 "sed -i '1i # This file is managed by Puppet.' $unit && systemctl daemon-reload"
use_lab_spec adopted adopt 'release = "3.5.33"' 'soak = "0s"' 'verify = "hash"'
without_backup_block
run_expect 0 quorate drift

log "the plan shows a manual change, and apply does not accept it"
by_hand h2 "echo ETCD_UNSAFE_NO_FSYNC=true >>$environment &&
  sed -i 's/^Restart=.*/Restart=no\\nEnvironment=API_TOKEN=hunter2/' $unit"
run_expect 2 quorate drift
assert_contains "$OUT" "+Restart=no"
assert_not_contains "$OUT" hunter2
run_expect 2 quorate plan -detailed-exitcode
assert_contains "$OUT" unsafe-no-fsync
assert_not_contains "$OUT" hunter2
run_expect 0 quorate apply -auto-approve
drift_finds options-unchanged=h2 unit-unchanged=h2

log "neither does an upgrade, which names the owner of a unit"
sed -i s/3.5.33/3.5.37/ "$SPEC/test.auto.hclvars"
run_expect 0 quorate apply -auto-approve
assert_contains "$OUT" Puppet
lab_at_version 3.5.37
drift_finds options-unchanged=h2 unit-unchanged=h2

log "with rewrites, the option is reverted and a unit is enabled. The owner's unit stays"
on_host h3 systemctl --quiet disable etcd.service
run_expect 0 quorate apply -auto-approve "${rewriting[@]}" -accept=manual-change
assert_not_contains "$(variables h2)" NO_FSYNC
assert_output enabled "the unit" on_host h3 systemctl is-enabled etcd.service
assert_output no "the restart policy" on_host h2 systemctl show -P Restart etcd.service
drift_finds unit-unchanged=h2

log "-refresh-only accepts what it shows, after approval"
by_hand h1 "echo ETCD_MAX_TXN_OPS=256 >>$environment"
run_expect 2 quorate plan -refresh-only -detailed-exitcode
assert_contains "$OUT" max-txn-ops
assert_contains "$OUT" "+Restart=no"
run_expect 1 quorate apply -refresh-only </dev/null
drift_finds options-unchanged=h1 unit-unchanged=h2
before=$(etcd_processes)
run_expect 0 quorate apply -refresh-only -auto-approve -json
assert_eq "$(json "$WORK/OUT" '[.accepted, (.changes | length)] | @csv')" true,2 "what was accepted"
assert_output "$before" "the processes" etcd_processes
run_expect 0 quorate drift
run_expect 0 quorate plan -detailed-exitcode "${rewriting[@]}"
assert_no_match "the secret is stored" -rl hunter2 "$SPEC/.quorate/as-left-adopted.json" "$SPEC/.quorate/runs"

log "deleting an entry removes only what quorate has set, and an empty value removes any option"
run_expect 0 quorate apply -auto-approve "${rewriting[@]}" -var 'settings={"snapshot-count":"5000"}'
assert_contains "$(variables h3)" SNAPSHOT_COUNT=5000
rm -r "$SPEC/.quorate"
run_expect 0 quorate apply -auto-approve "${rewriting[@]}" -accept=spec-current
assert_not_contains "$(variables h3)" SNAPSHOT_COUNT
assert_contains "$(variables h1)" ETCD_MAX_TXN_OPS=256
run_expect 0 quorate apply -auto-approve "${rewriting[@]}" -var 'settings={"max-txn-ops":""}'
assert_not_contains "$(variables h1)" MAX_TXN_OPS
