#!/usr/bin/env bash
# The log continues after a compaction at exactly its last revision, of which old releases keep only the puts.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support members recover follow s3

for version in 3.4.23 3.6.18; do
  log "$version"
  one_member "$version" "$version" 'verify = "hash"'
  ctl m1 put old value
  start_service "$version" -follow
  log_reaches 2
  printf '%s\n' '' 'put new value' 'del old' '' '' | ctl m1 txn
  log_reaches 3
  stop_service
  ctl m1 compact --physical 3
  ctl m1 put later value
  start_service "$version" -follow
  wait_for 60 "the log has the later write" has_ranges 'last.last_revision >= 4'
  stop_service
  assert_eq "$(ranges length)" 1 "the ranges of the log"
  run_expect 0 quorate restore -to-revision=3 -skip-backup -auto-approve -bump-revision=0
  assert_eq "$(ctl m1 get --prefix '' --keys-only | xargs)" new "the keys at the compacted revision"
  "$TESTS/cluster/stop" "$SPEC"
done
