#!/usr/bin/env bash
# Kills quorate with SIGKILL at several points of a rollback to rollback points. Whatever state that leaves, only
# `rollback` may continue, and it finishes without the state directory. All members end up with the same data, never a
# mix of old and new. QUORATE_TEST_SEED chooses the last point.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support rollback

RANDOM=${QUORATE_TEST_SEED:-1}

# killed_at NUMBER [ENTRY EFFECT]: starts a rollback to points, and kills it once its journal has NUMBER lines (of
# EFFECT, if given).
killed_at() {
  local status=0
  in_background rollback -points -auto-approve -var release=3.2.32
  journal_reaches "$RUN" "$1" ${2:+"$(entry_of "$2" "$3")"}
  kill -9 "$RUN" 2>/dev/null || true
  wait "$RUN" 2>/dev/null || status=$?
  [[ $status == 137 ]] || fail "rollback exited with $status: $(tail "$WORK/run")"
  wait_for 60 "the host scripts have exited" scripts_exited
}

# Finishes a killed run, and checks that only `rollback` can do so.
finished() {
  local markers=$1
  if [[ $markers == markers ]]; then
    assert_file "$SPEC/members/m1/data.quorate-replacing"
    refused 3.2.32 replacement-under-way
    refused 3.1.20 replacement-under-way
    run_expect 1 quorate backup -var release=3.2.32
    assert_contains "$OUT$ERR" replacement-under-way
    # Even `clean -include-rollback` keeps what the rollback needs.
    run_expect 0 quorate clean -include-rollback -auto-approve -var release=3.2.32
    assert_file "$SPEC/members/.quorate/3.1.20/etcd"
    # The marker files on the hosts are enough, with no state directory or flag.
    mv "$SPEC/.quorate" "$WORK/state"
    run_expect 0 quorate rollback -auto-approve -var release=3.2.32
    rm -rf "$SPEC/.quorate"
    mv "$WORK/state" "$SPEC/.quorate"
  else
    run_expect 0 quorate rollback -points -auto-approve -var release=3.2.32
  fi
  assert_contains "$OUT" "data is consistent on 3 members, compared key by key"
  at_version 3.1.20
  stop_sequence
  assert_same_data v3
  no_markers
}

# turn MARKERS POINT...: see killed_at for POINT.
turn() {
  local markers=$1 stopped
  shift
  log "killed: $*"
  start_sequence v3
  run_expect 0 quorate apply -auto-approve -var release=3.2.32
  stopped=$(last_stop)
  killed_at "$@"
  finished "$markers"
  nothing_lost_before "$stopped" v3
  assert_no_changes 3.1.20
}

# A host reboots and starts its member while data is being replaced. Data that a member has run on no longer counts as a
# copy of the point.
a_member_came_up_by_itself() {
  local stopped
  log "killed, and a rolled-back member was restarted by its host"
  start_sequence v3
  run_expect 0 quorate apply -auto-approve -var release=3.2.32
  stopped=$(last_stop)
  killed_at 3 outcome replace-binary
  # Pick a member outside the first quorum, whose vote could let the second-longest log win.
  local marker=$SPEC/members/m1/data.quorate-replacing member phase
  member=$(jq -r '.then[0]' "$marker")
  phase=$(jq -r .phase "$marker")
  [[ $phase != joining ]] || fail "the rollback got too far before it was killed"
  start_manually "$member"
  wait_for 20 "the member writes to its data" newer_than_its_point "$member"
  finished markers
  assert_contains "$(find "$SPEC/members/$member" -maxdepth 1 -name 'data.quorate-replaced-*.2')" .2
  nothing_lost_before "$stopped" v3
}
newer_than_its_point() {
  local point
  point=$(jq -r ".members.$1.copy_of.data" "$SPEC/members/$1/data.quorate-replacing")
  [[ -n $(find "$SPEC/members/$1/data" -type f -newer "$point.json") ]]
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
use_process_spec cut 'soak = "300ms"' 'verify = "hash"'
apply 3.1.20
put_data_v3
turn none 1 outcome ready-data
turn none 1 intent carry-over
# The simulation covers every line.
turn markers 1 outcome replace-data
turn markers 1 outcome start-together
turn markers 2 outcome mark-replacement
turn markers 3 outcome mark-replacement
# By line 28, all hosts have their marker files.
turn markers $((RANDOM % 15 + 28))
a_member_came_up_by_itself
