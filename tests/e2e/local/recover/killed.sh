#!/usr/bin/env bash
# A recovery finishes wherever its controller is killed, and keeps what clients wrote in between.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support members recover

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
use_members_spec killed 3.5.37 'verify = "hash"'
run_expect 0 quorate apply -auto-approve

for operation in copy-data retire force restart add start promote; do
  log "killed at $operation"
  ctl m2 put key "$operation"
  ctl m2 get key
  lose_data m1
  stop_manually m3
  in_background recover -from=m2 -auto-approve -accept=quorum-has-data
  journal_reaches "$RUN" 1 "\"entry\":\"intent\".*\"type\":\"$operation\""
  kill -9 "$RUN"
  wait "$RUN" 2>/dev/null || true
  wait_for 60 "the host scripts have exited" scripts_exited
  assert_not_contains "$(cat "$SPEC/members/m2/args")" force-new-cluster
  value=$operation
  if ctl m2 --command-timeout=1s put key meanwhile 2>/dev/null; then value=meanwhile; fi
  run_expect 0 quorate recover -auto-approve -accept=quorum-has-data
  is_recovered key "$value"
done
