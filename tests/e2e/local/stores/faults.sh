#!/usr/bin/env bash
# Tests runs with a shared state under faults: a killed controller, a store that goes away, a lock that is taken away,
# and many controllers that race. A client writes throughout. Arguments select scenarios.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support store maintenance unattended

# With a shared state, a journal is a local file only until it is completely uploaded.
journal() { find "$SPEC/.quorate/s3" -name journal.jsonl 2>/dev/null | sort | tail -n 1; }
journals() { journal | sed -E 's|.*/([0-9]{8})T([0-9]{6})Z-.*|\1\2|' | grep . || echo 0; }
# start_until_a_stop ARG...: starts a run, and returns when it has stopped a member. Sets $ID.
start_until_a_stop() {
  in_background "$@" -auto-approve
  ID=$(basename "$(dirname "$(journal)")")
  journal_reaches "$RUN" 1 "$(entry_of outcome stop)"
}
stored_journal() { object "quorate/team/runs/$ID/journal.jsonl"; }
stops() { jq -s --arg entry "$1" 'map(select(.entry == $entry and .effect.operation.type == "stop")) | length'; }
all_respond() {
  local member
  for member in m1 m2 m3; do wait_for 20 "$member responds" responds "$member"; done
}
# Rewrites the lock as if its holder were on another machine.
move_lock_elsewhere() {
  object quorate/team/locks/test | jq -c ".pid_scope = \"x\" | .holder.controller = \"ops-elsewhere\" | ${1:-.}" >"$WORK/lock"
  object quorate/team/locks/test -X PUT --data-binary "@$WORK/lock"
}

killed_and_finished_elsewhere() {
  start_until_a_stop apply -var release=3.2.32
  kill -9 "$RUN"
  run_ended 137
  assert_eq "$(stored_journal | stops intent)" 1 "intents to stop in the store"
  wait_for 30 "the host scripts have exited" scripts_exited
  rm -r "$SPEC/.quorate"
  fresh_checkout other
  move_lock_elsewhere '.ttl_seconds = 3600'
  from other run_expect 1 quorate apply -auto-approve -var release=3.2.32
  assert_contains "$ERR" "on ops-elsewhere"
  assert_contains "$ERR" "its lock expires within"
  move_lock_elsewhere '.ttl_seconds = 5'
  wait_for 20 "the lock has expired" has_died
  from other run_expect 0 quorate apply -auto-approve -var release=3.2.32
  assert_contains "$ERR" "exited without unlocking the state"
  at_version 3.2.32
  sed -i 's/^release = .*/release = "3.2.32"/' "$SPEC/test.auto.hclvars"
  # The killed run's backup is still the way back.
  from other run_expect 0 quorate backup verify "$ID"
  run_expect 0 quorate report "$ID" -out=-
  assert_contains "$OUT" "$ID"
}
has_died() { [[ $(from other quorate runs show -json "$ID" | jq -r .run.state) == died ]]; }

store_goes_away() {
  start_until_a_stop restart
  kill_store
  run_ended 1
  assert_contains "$(cat "$WORK/run")" "the store is unavailable"
  assert_contains "$(cat "$WORK/run")" "the end of the journal is only in"
  assert_eq "$(stops outcome <"$(journal)")" 1 "members stopped"
  all_respond
  local before
  before=$(running)
  run_expect 0 quorate status
  run_expect 1 quorate restart -auto-approve
  assert_contains "$ERR" "the store is unavailable"
  assert_eq "$(running)" "$before" "processes without a store"
  launch_store
  assert_eq "$(stored_journal | stops intent)" 1 "intents to stop in the store"
  assert_not_contains "$(stored_journal)" run-ended
  run_expect 0 quorate backup
  assert_eq "$(stored_journal | jq -r '.entry | select(. == "lock-lost" or . == "run-ended")' | xargs)" "lock-lost run-ended" \
    "the journal after the next run"
}

lock_is_taken_away() {
  start_until_a_stop restart
  move_lock_elsewhere '.token = "of another run" | .ttl_seconds = 3600'
  run_ended 1
  assert_contains "$(cat "$WORK/run")" "lost the lock on the state: it is now held by"
  assert_eq "$(stored_journal | stops outcome)" 1 "members stopped"
  all_respond
  assert_eq "$(object quorate/team/locks/test | jq -r .token)" "of another run" "the lock after the run"
  run_expect 1 quorate unlock
  assert_contains "$ERR" "unlock -force"
  run_expect 0 quorate unlock -force -json
  assert_eq "$(json "$WORK/OUT" '[.state, .unlocked] | @csv')" '"held",true' "unlock -json"
}

# A run that waits much longer than the lock's lifetime keeps it, and another cluster is not held up.
# S3 rejects the requests of a clock that is off by more than 15 minutes.
clocks_differ() {
  local skew real=$QUORATE
  start_until_a_stop restart -var soak=1h
  fresh_checkout skewed
  for skew in 600 -600; do
    later "$skew"
    from skewed run_expect 1 quorate backup prune
    assert_contains "$ERR" "the state is locked"
    from skewed run_expect 0 quorate runs show -json "$ID"
    assert_eq "$(json "$WORK/OUT" .run.state)" under-way "the run, to a clock that is $skew s ahead"
  done
  QUORATE=$real
  kill -INT "$RUN"
  run_ended 130
}

lock_is_renewed() {
  local job pids=() won=0
  for job in 1 2 3 4 5 6; do fresh_checkout "job$job"; done
  for job in 1 2 3 4 5 6; do
    from "job$job" exec_quorate restart -auto-approve -var soak=1h >"$WORK/job$job.out" 2>&1 </dev/null &
    pids+=($!)
    on_exit stop_child $!
  done
  wait_for 30 "five controllers are refused" are_refused 5
  wait_for 30 "the sixth has started its run" has_started_a_run
  wait_for 30 "the lock is older than its lifetime" is_renewed_for 12
  run_expect 1 quorate backup prune
  assert_contains "$ERR" "the state is locked"
  fresh_checkout other
  sed -i 's/^cluster "test"/cluster "second"/' "$WORK/other/cluster.hcl"
  from other run_expect 0 quorate backup prune
  for job in "${pids[@]}"; do stop_child "$job"; done
  for job in "${pids[@]}"; do wait "$job" || [[ $? == 1 ]] || won=$((won + 1)); done
  assert_eq "$won" 1 "runs that were interrupted instead of refused"
  assert_eq "$(object quorate/team/locks/test)" "{}" "the released lock"
}
has_started_a_run() { grep -q run-started "$WORK"/job?/.quorate/s3/*/journal.jsonl; }
exec_quorate() { exec "$QUORATE" -chdir="$SPEC" "$@"; }
are_refused() { [[ $(cat "$WORK"/job?.out | grep -c 'locks/test: the state is locked') == "$1" ]]; }
is_renewed_for() { object quorate/team/locks/test | jq -e --argjson least "$1" 'now - (.holder.since | sub("\\.\\d+"; "") | fromdate) > $least'; }

saved_plan_from_another_job() {
  fresh_checkout planner
  from planner run_expect 0 quorate plan -replace=m2 -out="$WORK/saved.plan"
  assert_matches_schema "$WORK/saved.plan"
  assert_no_match "the plan has the store's secret" dummy-secret "$WORK/saved.plan"
  rm -r "$WORK/planner"
  fresh_checkout applier
  from applier run_expect 0 quorate apply "$WORK/saved.plan"
  assert_no_file "$WORK/planner"
  assert_eq "$(store_keys quorate | grep -c '\.membership$')" 1 "recorded replacements"
}

start_store
"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
use_process_spec faults 'release = "3.1.20"' 'verify = "hash"'
use_shared_state 'lock_ttl = "5s"'
run_expect 0 quorate apply -auto-approve
start_writer client "$(endpoints)" --api v3
[[ $# -gt 0 ]] || set -- killed_and_finished_elsewhere store_goes_away lock_is_taken_away clocks_differ \
  lock_is_renewed saved_plan_from_another_job
for scenario in "$@"; do
  log "$scenario"
  "$scenario"
done
stop_writer client
