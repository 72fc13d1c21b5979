#!/usr/bin/env bash
# Refusals on real clusters, before anything is changed: unreachable versions, unhealthy members, and stale saved plans.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

versions() {
  refused 3.0.17 no-step-down "m1 runs 3.1.20"
  refused 9.9.9 release-known "quorate has no knowledge of 9.9"
  # A patch version that no source has.
  run_expect 1 quorate plan -var release=3.2.99
  assert_contains "$OUT$ERR" "3.2.99"
  run_expect 1 quorate plan -var release=3.2
  assert_contains "$OUT$ERR" '"3.2"'
}

# A process that is running but unresponsive, first alone and then with another member down. The stopped member can be
# started, but the hung one still prevents the upgrade.
unhealthy_members() {
  local pid
  pid=$(pid_of m2)
  kill -STOP "$pid"
  refused 3.2.32 member-answers "the process of m2 is running, but etcd does not respond"
  kill -CONT "$pid"
  wait_for 20 "m2 responds again" responds m2
  stop_manually m2 KILL
  pid=$(pid_of m3)
  kill -STOP "$pid"
  run_expect 2 quorate plan -detailed-exitcode -var release=3.2.32
  assert_contains "$OUT" "only the stopped members are started"
  assert_contains "$OUT" "Plan: 1 member to start."
  kill -CONT "$pid"
  start_manually m2
  for member in m1 m2 m3; do wait_for 20 "$member responds again" responds "$member"; done
}

# An upgrade does not begin while a member is down. The plan starts it first, on the version that it ran.
a_member_that_is_down() {
  stop_manually m2 KILL
  # If it was the leader, wait for the election.
  wait_for 30 "a plan without m2" has_a_plan 3.1.20
  run_expect 2 quorate plan -detailed-exitcode -var release=3.2.32
  assert_contains "$OUT" "m2: it is down"
  assert_contains "$OUT" "stage 2 of 2: version 3.1.20 -> 3.2.32"
  apply 3.1.20
  has_a_plan 3.2.32 || fail "no plan after m2 was started"
}

has_a_plan() {
  local status=0
  quorate plan -detailed-exitcode -var "release=$1" || status=$?
  [[ $status == 2 ]]
}

# The same spec in another directory would create new members on the ports of the running ones.
in_another_directory() {
  local here=$SPEC
  mkdir "$WORK/elsewhere"
  cp "$SPEC"/*.hcl "$SPEC"/*.hclvars "$WORK/elsewhere/"
  SPEC=$WORK/elsewhere
  run_expect 1 quorate plan -detailed-exitcode -var release=3.1.20
  assert_contains "$OUT$ERR" "ports-free"
  run_expect 1 quorate apply -auto-approve -var release=3.1.20
  assert_no_file "$SPEC/members/m1"
  SPEC=$here
}

registered() { etcdctl3 member add m4 --peer-urls=http://127.0.0.1:9; }

# stale WORD: checks that the saved plan is refused, with WORD among the differences.
stale() {
  local before
  before=$(running)
  run_expect 1 quorate apply "$WORK/saved"
  assert_contains "$OUT$ERR" "has changed since the plan was saved"
  assert_contains "$OUT$ERR" "$1"
  assert_output "$before" "processes after a refusal" running
}

saved_plans() {
  run_expect 0 quorate plan -var release=3.2.32 "-out=$WORK/saved"
  assert_eq "$(stat -c %a "$WORK/saved")" 600 "the plan's file mode"
  not_a_plan "truncated" head -c "$(($(stat -c %s "$WORK/saved") / 2))" "$WORK/saved"
  not_a_plan "missing its last byte" head -c -2 "$WORK/saved"
  not_a_plan "edited" sed 's/3\.2\.32/3.2.31/g' "$WORK/saved"
  not_a_plan "empty" true
  not_a_plan "another kind of file" cat "$QUORATE"
  # A member restarted with another flag.
  local flags=$SPEC/members/m3/args
  cp "$flags" "$WORK/flags"
  echo "--snapshot-count=5000" >>"$flags"
  stop_manually m3
  start_manually m3
  wait_for 20 "m3 responds again" responds m3
  stale "m3: digest of its options was"
  cp "$WORK/flags" "$flags"
  stop_manually m3
  start_manually m3
  wait_for 20 "m3 responds again" responds m3
  # Change the member list by adding a member that never starts. etcd adds one only after all members have been
  # connected for a while.
  wait_for 30 "a fourth member is registered" registered
  local added
  added=$(etcdctl3 member list | sed -n 's|^\([0-9a-f]*\),.*http://127.0.0.1:9,.*|\1|p')
  stale "the member list was"
  refused 3.2.32 member-started "was added but has never started"
  etcdctl3 member remove "$added"
  # The plan is accepted again once the cluster is back in its original state.
  start_writer saving "$(endpoints)"
  run_expect 0 quorate apply "$WORK/saved"
  stop_writer saving
  assert_no_changes 3.2.32
  # A plan that was already applied is stale.
  stale "m1: version was 3.1.20, is now 3.2.32"
}

# not_a_plan WHAT CMD...: checks that both apply and show reject the output of CMD as a plan.
not_a_plan() {
  local before
  before=$(running)
  "${@:2}" >"$WORK/not a plan" || fail "$*"
  run_expect 1 quorate apply "$WORK/not a plan"
  assert_contains "$ERR" "not a plan"
  run_expect 1 quorate show "$WORK/not a plan"
  assert_output "$before" "processes after a plan that is $1" running
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.0.17 3.1.20 3.2.32 3.3.27
use_process_spec refusals
apply 3.1.20
log "the same spec in another directory"
in_another_directory
log "versions"
versions
log "members"
unhealthy_members
a_member_that_is_down
log "saved plans"
saved_plans
