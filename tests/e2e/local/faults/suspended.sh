#!/usr/bin/env bash
# A restore is suspended while it stops the members, and its lock ends. If a colleague has worked on the cluster since, it has no
# further effect. Otherwise it takes the lock again and finishes. hosts/state/locks.sh waits for the locks to expire by themselves.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
use_process_spec suspended 'release = "3.5.37"' 'soak = "0s"' 'verify = "hash"'
MEMBERS=$SPEC/members ENDPOINTS=$(endpoints)
mkdir "$WORK/colleague"
cp "$SPEC"/*.hcl* "$WORK/colleague"
sed -i "s|dir = \"members\"|dir = \"$MEMBERS\"|" "$WORK/colleague/cluster.hcl"
run_expect 0 quorate apply -auto-approve
run_expect 0 quorate backup

value_of() { lab_etcdctl get "$1" --print-value-only; }
lock_is_free() { flock -n "$MEMBERS/.quorate/members.lock" true; }
suspend_a_restore() {
  local process
  in_background restore -auto-approve latest
  journal_reaches "$RUN" 1 "$(entry_of intent stop-all)"
  kill -STOP "$RUN"
  on_exit kill -CONT "$RUN"
  # As at the end of its 60 seconds, the record of the last holder stays.
  process=$(sed -n 2p "$MEMBERS/.quorate/members.last")
  kill -KILL "${process%%:*}"
  wait_for 10 "the lock is free" lock_is_free
}

log "a colleague works on the cluster meanwhile"
suspend_a_restore
SPEC=$WORK/colleague wait_for 60 "the colleague's apply succeeds" quorate apply -auto-approve
wait_for 30 "the cluster takes a write" lab_etcdctl put since yes
processes=$(etcd_processes)
kill -CONT "$RUN"
run_ended 1
output=$(collapse_whitespace "$(<"$WORK/run")")
assert_contains "$output" "another run has taken it"
assert_eq "$(etcd_processes)" "$processes" "the members' processes"
assert_eq "$(value_of since)" yes "the later write"
assert_no_output "markers and replaced data" find "$MEMBERS" -name '*.quorate-replac*'
assert_not_contains "$(jq -c 'select(.entry == "run-ended") | .ending.todo' "$(journal)")" restore
run_expect 0 quorate status
assert_not_contains "$OUT" restore

log "the lock has only expired"
run_expect 0 quorate backup
lab_etcdctl put since later
suspend_a_restore
sleep 12
kill -CONT "$RUN"
run_ended 0
assert_eq "$(value_of since)" yes "the restored key"

# start_by_hand_during_a_restore VALUE: a quorum serves its previous data again, and a client writes to it.
start_by_hand_during_a_restore() {
  local member
  in_background restore -auto-approve "$backup"
  journal_reaches "$RUN" 1 "$(entry_of intent replace-data)"
  kill -KILL "$RUN"
  run_ended 137
  wait_for 30 "the host scripts have exited" scripts_exited
  for member in m1 m2 m3; do start_manually "$member"; done
  wait_for 30 "the cluster takes a write" etcdctl_at "$(endpoint m3)" put since "$1"
  run_expect 1 quorate restore -auto-approve "$backup"
  assert_contains "$ERR" served-meanwhile
  run_expect 2 quorate status
  assert_contains "$OUT" "rollback -undo-restore"
}
run_expect 0 quorate backup
backup=$(basename "$(dirname "$(journal)")")

log "writes to the previous data survive if the restore is given up"
start_by_hand_during_a_restore kept
run_expect 0 quorate rollback -undo-restore -auto-approve
assert_eq "$(value_of since)" kept "the write"

log "they are backed up if it starts over"
start_by_hand_during_a_restore saved
run_expect 0 quorate restore -from-scratch -auto-approve "$backup"
assert_eq "$(value_of since)" yes "the restored key"
run_expect 0 quorate restore -auto-approve "$(basename "$(dirname "$(journal)")")"
assert_eq "$(value_of since)" saved "the write"
