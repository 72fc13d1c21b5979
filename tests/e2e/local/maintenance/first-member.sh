#!/usr/bin/env bash
# A restart and an upgrade pause after their first member, and the same command finishes them. One member is restarted alone.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance

# Prints the members that have a new process since $before.
restarted() { comm -13 <(sort <<<"$before") <(running | sort) | sed 's|.*/members/||; s|/etcd$||' | sort | xargs; }
others_than() { printf '%s\n' m1 m2 m3 | grep -vx "$1" | xargs; }
versions() {
  local member
  for member in m1 m2 m3; do curl -fsS -m 2 "$(endpoint "$member")/version" | text_field etcdserver; done | sort | uniq -c | xargs
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
use_process_spec first-member 'release = "3.5.37"' 'soak = "0s"' 'verify = "hash"'
sed -i 's/^  rollout {$/&\n    hold_after = "first-member"/' "$SPEC/cluster.hcl"
run_expect 0 briefly apply -auto-approve
m1_etcdctl put kept value >/dev/null

log "one member"
before=$(running)
run_expect 1 briefly restart -auto-approve -member=m4
assert_contains "$ERR" "which has m1, m2 and m3"
run_expect 0 briefly restart -auto-approve -member=m2
assert_contains "$OUT" "Done in"
assert_eq "$(restarted)" m2 "restarted members"

log "a restart pauses, and continues with the others"
before=$(running)
run_expect 0 briefly restart -auto-approve
assert_contains "$OUT" "the run pauses here, after the first member"
assert_contains "$OUT" "the spec sets hold_after"
assert_not_contains "$OUT" "roll back"
first=$(restarted)
assert_eq "$(wc -w <<<"$first")" 1 "the number of members in '$first'"
before=$(running)
run_expect 0 briefly restart -auto-approve
assert_contains "$OUT" "this run continues after $first"
assert_eq "$(restarted)" "$(others_than "$first")" "restarted members"

log "an upgrade pauses, and is rolled back"
set_variable release '"3.6.18"'
run_expect 0 briefly apply -auto-approve
assert_eq "$(versions)" "2 3.5.37 1 3.6.18"
run_expect 0 briefly rollback -auto-approve
assert_eq "$(versions)" "3 3.5.37"
assert_eq "$(m1_etcdctl get --print-value-only kept)" value

log "an upgrade pauses for hold_after, and then for hold_before"
set_variable hold_before '"no-return"'
for expected in "2 3.5.37 1 3.6.18" "1 3.5.37 2 3.6.18" "3 3.6.18"; do
  run_expect 0 briefly apply -auto-approve
  assert_eq "$(versions)" "$expected"
done

log "a change of settings pauses once"
set_variable settings_policy '"rewrite"'
set_variable settings '{ snapshot-count = "5000" }'
before=$(running)
run_expect 0 briefly apply -auto-approve
first=$(restarted)
assert_eq "$(wc -w <<<"$first")" 1 "the number of members in '$first'"
before=$(running)
run_expect 0 briefly apply -auto-approve
assert_eq "$(restarted)" "$(others_than "$first")" "restarted members"

log "a defragmentation pauses once"
run_expect 0 briefly defrag -auto-approve
first=$(members_of defragment)
assert_eq "$(wc -w <<<"$first")" 1 "the number of members in '$first'"
run_expect 0 briefly defrag -auto-approve
assert_eq "$(members_of defragment | xargs -n 1 | sort | xargs)" "$(others_than "$first")" "defragmented members"
assert_eq "$(m1_etcdctl get --print-value-only kept)" value
run_expect 0 briefly drift
