#!/usr/bin/env bash
# After a replacement and an upgrade to 3.6, raft still has the listed voters at every later start.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
use_process_spec voters 'release = "3.5.37"' 'soak = "0s"' 'verify = "hash"'
run_expect 0 quorate apply -auto-approve
# etcd replays its log in batches of a megabyte.
for _ in {1..6}; do put_megabyte filler; done
run_expect 0 quorate apply -auto-approve -replace=m2
set_variable release '"3.6.18"'
run_expect 0 quorate apply -auto-approve
run_expect 0 quorate restart -auto-approve
run_expect 0 quorate restart -auto-approve

listed=$(m1_etcdctl member list | cut -d, -f1 | sort | xargs)
for member in m1 m2 m3; do
  voters=$(sed -n 's/.*newRaft.*peers: \[\([^]]*\)\].*/\1/p' "$SPEC/members/$member/log" | tail -n 1 | tr , '\n' | sort | xargs)
  assert_eq "$voters" "$listed" "the voters of $member"
done
