#!/usr/bin/env bash
# A one-member cluster that is down after an unfinished run is started unchanged, and holds back later waves until its
# changes are made.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support fleet

is_down() { prints_nothing pid_in "$1"; }
stop_member_of() {
  kill "$(pid_in "$1")"
  wait_for 30 "the member of $1 has exited" is_down "$1"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
use_fleet_spec
add_cluster a 'wave = 1'
add_cluster b 'wave = 2'
run_expect 0 fleet apply -all -auto-approve

log "down during an upgrade"
echo 'release = "3.2.32"' >"$SPEC/new.auto.hclvars"
sed -i 's/allow_downtime = true/&\n    hold_before = "no-return"/' "$SPEC/a.hcl"
run_expect 0 fleet apply -all -auto-approve
assert_row a "paused +paused before"
sed -i /hold_before/d "$SPEC/a.hcl"
stop_member_of a
run_expect 0 fleet apply -all -auto-approve
assert_row a "paused +its members are started, but changes remain"
assert_row b "skipped +waits for a"
assert_eq "$(version_of a) $(version_of b)" "3.1.20 3.1.20"
run_expect 0 fleet apply -all -auto-approve
assert_eq "$(version_of a) $(version_of b)" "3.2.32 3.2.32"

log "down before a change of options"
sed -i 's/allow_downtime = true/&\n    settings = "rewrite"/; s/^  wave = .*/&\n  settings = { snapshot-count = 5000 }/' "$SPEC"/[ab].hcl
stop_member_of a
untouched=$(pid_in b)
run_expect 0 fleet apply -all -auto-approve
assert_row a "paused +its members are started, but changes remain"
assert_eq "$(pid_in b)" "$untouched" "the process of b"
run_expect 0 fleet apply -all -auto-approve
assert_contains "$OUT" "2 clusters: 2 applied."
