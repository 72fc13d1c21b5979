#!/usr/bin/env bash
# Rolls back from mixed versions, just before the point of no return, under a writing client. The old binaries are
# restored one at a time, and no acknowledged write is lost. The upgrade then runs to the end.
# suite: default 3.5.37 3.6.18 v3
# suite: nightly 3.1.20 3.2.32 v3 v2
# suite: nightly 2.1.1 2.2.5 v2
# suite: nightly saved
. "$(dirname "$0")/../../../prelude.sh"
use_support rollback

# back_and_up FROM TO API...: pauses an upgrade, rolls it back, and upgrades again.
back_and_up() {
  local from=$1 to=$2 api done_first
  shift 2
  use_process_spec "mixed${from//./}" 'verify = "hash"' 'v2_settle = "0s"' 'soak = "300ms"'
  apply "$from"
  run_expect 0 quorate rollback -auto-approve -var "release=$from"
  for api in "$@"; do start_writer "w${from//./}$api" "$(endpoints)" --api "$api"; done
  run_expect 0 quorate apply -auto-approve -var "release=$to" -var hold_before=no-return
  assert_output held "the ending" jq -r 'select(.entry == "run-ended").ending.ending' "$(journal)"

  # A member that is down on the new binary is rolled back first.
  done_first=$(jq -r 'select(.entry == "intent" and .effect.operation.type == "stop") | .effect.member' "$(journal)" | sed -n 1p)
  stop_manually "$done_first" KILL
  wait_for 30 "a leader without $done_first" rollback_is_planned
  run_expect 0 quorate rollback -auto-approve -var "release=$to"
  note_done
  at_version "$from"
  for api in "$@"; do
    stop_writer "w${from//./}$api"
    assert_same_data "$api"
  done
  assert_eq "$(jq -r 'select(.entry == "intent" and .effect.operation.type == "stop") | .effect.member' "$(journal)" | wc -l)" 1 \
    "members stopped for the rollback"
  run_expect 0 quorate rollback -auto-approve -var "release=$to"
  apply "$to"
  at_version "$to"
  "$TESTS/cluster/stop" "$SPEC"
}
rollback_is_planned() { quorate plan -rollback -var release="$to"; }

# A rollback plan works like any other plan: it can be saved, shown and applied, and is refused when it is stale.
saved() {
  use_process_spec saved 'verify = "hash"' 'soak = "300ms"'
  apply 3.1.20
  run_expect 0 quorate apply -auto-approve -var release=3.2.32 -var hold_before=no-return
  run_expect 0 quorate plan -rollback -out="$WORK/back.plan" -var release=3.2.32
  assert_matches_schema "$WORK/back.plan"
  run_expect 0 quorate show "$WORK/back.plan"
  assert_contains "$OUT" "roll back from 3.2.32 to 3.1.20"
  run_expect 1 quorate plan -rollback -points -var release=3.2.32
  assert_contains "$OUT$ERR" points-needed
  run_expect 1 quorate plan -points -var release=3.2.32
  assert_contains "$OUT$ERR" "-points and -to require -rollback"
  run_expect 0 quorate apply "$WORK/back.plan"
  at_version 3.1.20
  run_expect 1 quorate apply "$WORK/back.plan"
  assert_contains "$OUT$ERR" "has changed since the plan was saved"
  "$TESTS/cluster/stop" "$SPEC"
}

if [[ $1 == saved ]]; then
  "$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
  saved
else
  "$TESTS/fixtures/release-dir" "$RELEASES" "$1" "$2"
  back_and_up "$@"
fi
