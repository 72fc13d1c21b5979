#!/usr/bin/env bash
# 3.5.16 does not store the promotion of a learner in the database, from which 3.6 reads its members.
# suite: nightly
# needs: amd64
. "$(dirname "$0")/../../../prelude.sh"

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.16 3.5.37 3.6.18
use_process_spec learners 'soak = "0s"' 'verify = "hash"'
apply 3.5.16
etcdctl3 put kept yes

log "two members join as learners, and are promoted"
apply 3.5.16 -replace=m2
apply 3.5.16 -replace=m3
run_expect 0 grep -aqF '"isLearner":true' "$SPEC/members/m1/data/member/snap/db"

log "one apply reaches 3.6"
apply 3.6.18
assert_contains "$APPLIED" "rewrite the member list"
at_version 3.6.18
run_expect 0 quorate restart -auto-approve -var release=3.6.18
for member in m1 m2 m3; do
  run_expect 0 etcdctl_at "$(endpoint "$member")" member list
  assert_eq "$(grep -c 'false$' "$WORK/OUT")" 3 "the voters that $member lists"
  assert_output yes "the key on $member" etcdctl_at "$(endpoint "$member")" get kept --print-value-only
done
