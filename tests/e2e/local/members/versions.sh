#!/usr/bin/env bash
# Changes members on other versions, together with an upgrade, and with authentication.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support members

"$TESTS/fixtures/release-dir" "$RELEASES" 3.2.32 3.4.23 3.5.37 3.6.18 3.7.5

log "one member grows to three"
use_members_spec grown 3.4.23
declare_members m1
run_expect 0 quorate apply -auto-approve
"$("$TESTS/fixtures/get" 3.5.37)/etcdctl" --endpoints "$(endpoint m1)" put before growing
declare_members "m1 m2 m3"
run_expect 0 quorate apply -auto-approve
assert_contains "$OUT" "initial-cluster"
has_voters m1 m2 m3

log "3.5 keeps the members that were added after the last write"
sed -i 's/3.4.23/3.6.18/' "$SPEC/test.auto.hclvars"
run_expect 0 quorate apply -auto-approve
assert_no_match "members were treated as removed" -h "Removing zombie member" "$SPEC"/members/*/log
has_voters m1 m2 m3
"$TESTS/cluster/stop" "$SPEC"

log "members, version and settings in one edit"
use_members_spec mixed 3.6.18 'settings_policy = "rewrite"'
run_expect 0 quorate apply -auto-approve
start_writer mixed "$(endpoints)" --api v3
declare_members "m2 m3 m4" m1
sed -i 's/3.6.18/3.7.5/' "$SPEC/test.auto.hclvars"
echo 'settings = { snapshot-count = 7000 }' >>"$SPEC/test.auto.hclvars"
run_expect 0 quorate apply -auto-approve
has_voters m2 m3 m4
assert_contains "$(curl -fsS -m 2 "$(endpoint m4)/version")" '"etcdcluster":"3.7'
assert_contains "$(cat "$SPEC/members/m2/args")" --snapshot-count=7000
stop_writer mixed

log "with authentication"
etcdctl=("$("$TESTS/fixtures/get" 3.5.37)/etcdctl" --endpoints "$(endpoint m2)")
"${etcdctl[@]}" user add root:members-password
"${etcdctl[@]}" user grant-role root root
"${etcdctl[@]}" auth enable
sed -i 's/^  connection "local" {}/&\n  client {\n    user     = "root"\n    password = "members-password"\n  }/' "$SPEC"/*.hcl
run_expect 0 quorate apply -auto-approve -replace=m3
ETCDCTL_USER=root:members-password has_voters m2 m3 m4
"$TESTS/cluster/stop" "$SPEC"

log "without learners"
use_members_spec voters 3.2.32
run_expect 0 quorate apply -auto-approve
run_expect 0 quorate apply -auto-approve -replace=m1
assert_contains "$OUT" "has no learners"
has_voters m1 m2 m3
