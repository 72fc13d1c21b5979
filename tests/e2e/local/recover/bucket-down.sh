#!/usr/bin/env bash
# `recover` and `restore` run while the state's bucket is down, as docs/how-to/shared-state.md describes.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support members recover s3

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
start_s3
use_members_spec down 3.5.37 'verify = "hash"'
use_s3_state
run_expect 0 quorate apply -auto-approve
ctl m1 put key saved
ctl m1 snapshot save "$WORK/etcd.db"
ctl m1 put key newer
run_expect 0 quorate backup
kill_s3
lose_data m2 m3

log "the commands need the store while the spec names it"
run_expect 1 quorate recover -auto-approve
assert_contains "$ERR" "the store is unavailable"

log "without the state block"
mv "$SPEC/state.hcl" "$WORK/"
run_expect 0 quorate recover -auto-approve
is_recovered key newer
run_expect 0 quorate restore -auto-approve "$WORK/etcd.db"
is_recovered key saved

log "the store is back"
launch_s3
mv "$WORK/state.hcl" "$SPEC/"
run_expect 1 quorate plan
assert_contains "$OUT$ERR" "state migrate"
run_expect 0 quorate state migrate
run_expect 0 quorate plan -detailed-exitcode
run_expect 0 quorate runs
assert_contains "$OUT" recover
assert_contains "$OUT" restore
run_expect 0 quorate backup
