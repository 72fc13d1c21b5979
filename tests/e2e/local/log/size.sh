#!/usr/bin/env bash
# A recorder records one large deletion, and catches up with a long backlog while clients write. The result has the
# cluster's HashKV. It also meets the limit of one revision. The sizes are those of production.
# suite: nightly 3.4.23
# suite: nightly 3.5.37
# suite: nightly 3.6.18
# suite: nightly 3.7.5
. "$(dirname "$0")/../../../prelude.sh"
use_support members recover follow s3

versions=("$@") deleted=500000 writes=1000000
fill() { "$LOAD" fill "$(endpoint m1)" "$@" >/dev/null; }
slow_ctl() { ctl m1 --command-timeout=120s "$@"; }
hash_at() { slow_ctl endpoint hashkv "--rev=$1" -w json | jq '.[0].HashKV.hash'; }
lines() { grep -c "$1" "$WORK/$version.log" || true; }

for version in "${versions[@]}"; do
  log "$version: one deletion of $deleted keys"
  one_member "$version" "$version" 'verify = "hash"' 'settings = { unsafe-no-fsync = "true" }'
  fill --prefix=/registry/events/default/some-pod- "--keys=$deleted"
  start_service "$version" -follow
  log_reaches "$(revision)"
  before=$(revision)
  slow_ctl del --prefix /registry/events/ >/dev/null
  slow_ctl put /after yes >/dev/null
  log_reaches "$(revision)"
  run_expect 0 quorate backup log -prefix=/registry/ -deletions -json
  assert_eq "$(json "$WORK/OUT" '.revisions[].deleted')" "$deleted" "the deleted keys"

  log "$version: a backlog of $writes revisions"
  stop_service
  # After so large a deletion, 3.4 takes only about 80 transactions a second until it restarts.
  stop_manually m1
  start_manually m1
  wait_for 120 "m1 responds" responds m1
  fill --prefix=/backlog/ "--keys=$writes" --batch=1 --workers=64
  # The same revision is found in the cluster's own history, far behind its end.
  run_expect 0 quorate backup log -live -prefix=/registry/ -deletions -limit=1 -json
  assert_eq "$(json "$WORK/OUT" '.undo[0].arguments | join(" ")')" "-prefix=/registry/ -to-revision=$before" "the undo"
  start_writer load "$(endpoint m1)" --api v3
  started=$SECONDS
  start_service "$version" -follow
  log_reaches "$(revision)"
  echo "note: $version: caught up with $writes revisions in $((SECONDS - started)) s"
  stop_writer load
  last=$(revision) hash=$(hash_at "$last")
  log_reaches "$last"
  assert_eq "$(lines 'catching up') $(lines 'begins again')" "1 0" "snapshots and gaps"
  stop_service

  run_expect 0 quorate backup export -to-time=latest "-out=$WORK/$version.db"
  run_expect 0 quorate restore -bump-revision=0 -auto-approve "$WORK/$version.db"
  assert_eq "$(revision) $(hash_at "$last")" "$last $hash" "the restored revision and HashKV"
  "$TESTS/cluster/stop" "$SPEC"
  rm -rf "$WORK/$version.db" "$SPEC/members" "$SPEC/.quorate"
done

log "a response above the limit is read from a snapshot"
version=limit
one_member limit 3.6.18 'verify = "hash"' 'settings = { unsafe-no-fsync = "true" }'
start_service limit -follow
log_reaches 1
stop_service
fill --prefix=/long/ --keys=200 --batch=1 --key-padding=1400000
start_service limit -follow
log_reaches 201
assert_eq "$(lines 'catching up') $(lines 'begins again')" "1 0" "snapshots and gaps"

log "a single revision above it leaves a gap, and a new base"
slow_ctl del --prefix /long/ >/dev/null
slow_ctl put /after yes >/dev/null
log_reaches 203 2
assert_contains "$(<"$WORK/limit.log")" "because one revision is larger than"
run_expect 0 quorate backup list
assert_contains "$OUT" "the log could not be continued"
