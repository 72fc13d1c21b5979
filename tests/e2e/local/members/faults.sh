#!/usr/bin/env bash
# A new member that cannot start is removed again, and a replacement finishes wherever its controller is killed.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support members

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
use_members_spec faults 3.5.37 'verify = "hash"'
run_expect 0 quorate apply -auto-approve
start_writer all "$(endpoints)" --api v3

log "a member that exits at startup"
declare_members "m1 m2 m3 m4"
run_expect 1 quorate apply -auto-approve -var 'settings={ listen-metrics-urls = "'"$(endpoint m1)"'" }'
assert_contains "$OUT$ERR" "it was removed from the cluster again"
declare_members "m1 m2 m3"
has_voters m1 m2 m3

# The first rerun repeats -replace, and the others show that a plain apply finishes too.
again=(-replace=m2)
for operation in retire add start promote; do
  log "killed at $operation"
  in_background apply -auto-approve -replace=m2
  journal_reaches "$RUN" 1 "\"entry\":\"intent\".*\"type\":\"$operation\""
  kill -9 "$RUN"
  wait "$RUN" 2>/dev/null || true
  wait_for 60 "the host scripts have exited" scripts_exited
  run_expect 0 quorate apply -auto-approve "${again[@]}"
  has_voters m1 m2 m3
  again=()
done

log "killed in the upgrade that follows a replacement, with another member down"
mixed=(apply -auto-approve -replace=m2 -var release=3.6.18)
before=$(journals)
in_background "${mixed[@]}"
wait_for 60 "the upgrade's journal" started_or_exited "$((before + 1))"
journal_reaches "$RUN" 1 "$(entry_of outcome stop)"
kill -9 "$RUN"
wait "$RUN" 2>/dev/null || true
wait_for 60 "the host scripts have exited" scripts_exited
run_expect 0 quorate "${mixed[@]}"
assert_contains "$OUT$ERR" "m2 is not replaced again"
at_version 3.6.18
stop_writer all
