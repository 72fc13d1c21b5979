#!/usr/bin/env bash
# With no option in its spec, a cluster that quorate has created compacts its history, and returns to the spec after manual changes.
# suite: nightly
# shellcheck disable=SC2016 # the hosts expand the variables
. "$(dirname "$0")/../../../prelude.sh"

unit=/etc/systemd/system/etcd.service
urls=http://10.77.0.11:2379,http://10.77.0.12:2379,http://10.77.0.13:2379
pid() { on_host "$1" systemctl show -P MainPID etcd.service; }
# Prints the arguments and the variables of the running member.
started_with() { on_host "$1" "cat /proc/$(pid "$1")/cmdline /proc/$(pid "$1")/environ" | tr '\0' '\n'; }

restart_by_hand() {
  on_host "$1" 'systemctl daemon-reload && systemctl restart etcd.service'
  wait_for 30 "the cluster is healthy" etcdctl_at "$urls" endpoint health
}

# drift_finds CHECK=MEMBER...
drift_finds() {
  run_expect 2 quorate drift -json
  assert_eq "$(json "$WORK/OUT" '[.drift.findings[] | .check + "=" + .member] | unique | join(" ")')" "$*" "the findings"
}

converges() {
  run_expect 2 quorate plan -detailed-exitcode
  run_expect 0 quorate apply -auto-approve
  run_expect 0 quorate drift
  run_expect 0 quorate plan -detailed-exitcode
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
start_lab 3
use_lab_spec owned create 'release = "3.5.37"'
run_expect 0 quorate apply -auto-approve
assert_contains "$(started_with h2)" --auto-compaction-retention=1
written=$(on_host h2 cat "$unit")
release=$(on_host h3 sha256sum /usr/local/bin/etcd)

log "modes, tools and a disabled unit need no restart"
before=$(each_lab_host pid)
on_host h1 'chmod 777 /var/lib/etcd && systemctl --quiet disable etcd.service'
on_host h2 'install /dev/stdin /usr/local/bin/etcdctl' <"$("$TESTS/fixtures/get" 3.6.18)/etcdctl"
drift_finds modes-as-created=h1 tools-as-declared=h2 unit-enabled=h1
converges
assert_output 700 "the mode" on_host h1 stat -c %a /var/lib/etcd
assert_output enabled "the unit" on_host h1 systemctl is-enabled etcd.service
assert_contains "$(on_host h2 /usr/local/bin/etcdctl version)" "etcdctl version: 3.5.37"
assert_output "$before" "the processes" each_lab_host pid

log "a unit, a drop-in and a binary"
on_host h2 "sed -i s/^Restart=.*/Restart=no/ $unit && mkdir $unit.d"
on_host h2 "cat >$unit.d/fast.conf" <<<$'[Service]\nEnvironment=ETCD_UNSAFE_NO_FSYNC=true'
restart_by_hand h2
on_host h3 'cd /usr/local/bin && cp etcd own && printf x >>own && mv own etcd'
own_build=$(on_host h3 sha256sum /usr/local/bin/etcd | cut -d ' ' -f 1)
restart_by_hand h3
drift_finds binary-of-release=h3 options-unchanged=h2 unit-unchanged=h2
run_expect 2 quorate drift
assert_contains "$OUT" "+Restart=no"
undecided manual-change quorate apply -auto-approve
before=$(pid h1)
start_writer owned "$urls"
accept manual-change
converges
accept
stop_writer owned
assert_output "$written" "the unit" on_host h2 cat "$unit"
assert_not_contains "$(started_with h2)" NO_FSYNC
assert_ne "$(on_host h2 systemctl show -P Restart etcd.service)" no "the restart policy"
assert_output "$release" "the running binary" on_host h3 "sha256sum </proc/$(pid h3)/exe | sed 's|-\$|/usr/local/bin/etcd|'"
assert_output "$before" "the member that was as declared" pid h1
run_expect 0 on_host h2 grep -rq ETCD_UNSAFE_NO_FSYNC /usr/local/lib/quorate
assert_contains "$(on_host h3 'find /usr/local/lib/quorate -type f -exec sha256sum {} +')" "$own_build"

log "a fresh checkout removes an option whose entry is deleted"
sed -i '/snapshot-count/d' "$SPEC/cluster.hcl"
rm -r "$SPEC/.quorate"
converges
for host in h1 h2 h3; do assert_not_contains "$(started_with "$host")" snapshot-count; done

log "doctor finds nothing in how the members are set up"
quorate doctor -json >"$WORK/doctor" || (($? == 2))
assert_no_output "the findings" jq -r '.doctor.findings[].check |
  select(IN("wal-fsync", "backend-commit", "round-trip", "elections", "slow-applies", "backup-recent") | not)' "$WORK/doctor"

log "an accepted change stays"
on_host h2 "mkdir -p $unit.d && cat >$unit.d/own.conf" <<<$'[Service]\nNice=1\nEnvironment=ETCD_MAX_TXN_OPS=256'
restart_by_hand h2
run_expect 0 quorate apply -refresh-only -auto-approve
run_expect 0 quorate plan -detailed-exitcode

log "an upgrade reverts in the same pass"
on_host h1 "sed -i s/^Restart=.*/Restart=no/ $unit"
restart_by_hand h1
run_expect 0 quorate apply -auto-approve -var release=3.6.18 -accept=manual-change
run_expect 0 quorate drift -var release=3.6.18
assert_ne "$(on_host h1 systemctl show -P Restart etcd.service)" no "the restart policy"
assert_contains "$(started_with h2)" ETCD_MAX_TXN_OPS=256
