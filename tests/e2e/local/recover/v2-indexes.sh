#!/usr/bin/env bash
# v2 keys keep their indexes in a recovery, although etcd's own keys count in those. Clients use them in conditional requests.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support members recover

for version in 3.3.27 3.5.37; do
  "$TESTS/fixtures/release-dir" "$RELEASES" "$version"
  use_members_spec "v$version" "$version" 'settings = { enable-v2 = "true" }' 'v2_settle = "0s"'
  run_expect 0 quorate apply -auto-approve
  # The first recovery leaves a raft snapshot, and membership changes after it.
  for round in "without a raft snapshot" "with one"; do
    log "$version, $round"
    curl -fsS -m 5 -o /dev/null -X PUT -d value=v2 "$(endpoint m3)/v2/keys/data/${round// /-}"
    ctl m3 put key "$round"
    before=$(data_v2 "$(endpoint m3)")
    lose_data m1 m2
    run_expect 0 quorate recover -auto-approve
    for member in m1 m2 m3; do
      assert_eq "$(data_v2 "$(endpoint "$member")")" "$before" "the v2 keys of $member"
      assert_eq "$(ctl "$member" get key --print-value-only)" "$round" "the v3 key of $member"
    done
  done
  "$TESTS/cluster/stop" "$SPEC"
done
