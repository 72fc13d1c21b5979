#!/usr/bin/env bash
# Tests locking. A second apply is refused, from the same state directory or another one, and the error shows who holds
# the lock and since when. Read-only commands still work. A lock is released when its holder exits, even by kill -9. A
# run that loses its lock stops at a safe point.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"

start_apply() { in_background apply -auto-approve -var "release=$1"; }
# Waits until the background run has stopped a member.
until_a_stop() { journal_reaches "$RUN" 1 "$(entry_of outcome stop)"; }
all_respond() {
  local member
  for member in m1 m2 m3; do wait_for 20 "$member responds" responds "$member"; done
}

# refused_by_lock WORD...: checks that an apply is refused immediately and prints each WORD.
refused_by_lock() {
  local word
  run_expect 1 quorate apply -auto-approve -var release=3.2.32
  for word in "$(id -un)" "$(cat /proc/sys/kernel/hostname)" "process $RUN" "since 20" "quorate apply" "Fix:" "$@"; do
    assert_contains "$ERR" "$word"
  done
}

# Declares the same cluster in another spec with its own state directory.
use_other_state() {
  OTHER=$WORK/other
  mkdir -p "$OTHER"
  sed "s|dir = \"members\"|dir = \"$SPEC/members\"|" "$SPEC/cluster.hcl" >"$OTHER/cluster.hcl"
  cp "$SPEC"/*.hclvars "$OTHER/"
}
from_other() { SPEC=$OTHER "$@"; }

a_second_apply() {
  start_apply 3.2.32
  refused_by_lock "the state is locked" "$(basename "$(dirname "$(journal)")")"
  from_other refused_by_lock "is locked by another run" "$(basename "$(dirname "$(journal)")")"
  run_expect 1 quorate backup -var release=3.2.32
  assert_contains "$ERR" "the state is locked"
  run_expect 1 quorate unlock -var release=3.2.32
  assert_contains "$ERR" "the lock holder is still running"
  # Read-only commands need no lock.
  run_expect 0 quorate runs -var release=3.2.32
  assert_contains "$OUT" "in progress"
  run_expect 0 quorate backup list -var release=3.2.32
  run_expect 0 quorate validate -var release=3.2.32
  until_a_stop
  # Whether or not the run has started that member again, one is down now.
  local frozen
  frozen=$(running | awk 'NR == 1 { print $1 }')
  kill -STOP "$RUN" "$frozen"
  run_expect 2 quorate status -var release=3.2.32
  kill -CONT "$frozen"
  assert_contains "$OUT" "Wait for run"
  assert_not_contains "$OUT" "Or:"
  kill -9 "$RUN"
  run_ended 137
}

after_kill() {
  local dead
  dead=$(basename "$(dirname "$(journal)")")
  # An apply from the other state directory works immediately, because the host lock is gone too.
  from_other run_expect 0 quorate apply -auto-approve -var release=3.2.32
  assert_contains "$OUT" "Done in"
  assert_no_output "locks left on the host" find "$SPEC/members/.quorate" -name '*.lock*'
  run_expect 0 quorate runs show "$dead" -var release=3.2.32
  assert_contains "$OUT" "Ended unexpectedly"
  run_expect 0 quorate runs show -json "$dead" -var release=3.2.32
  assert_eq "$(json "$WORK/OUT" '.run.state')" died "state of the killed run"
  assert_eq "$(json "$WORK/OUT" '.journal[0].entry')" run-started "its first line"
  # The next run in the first state directory reports the previous holder.
  run_expect 0 quorate apply -auto-approve -var release=3.2.32
  assert_contains "$ERR" "exited without unlocking the state"
}

records_of_others() {
  local record
  start_apply 3.2.32
  record=$(cat "$SPEC/.quorate/lock")
  kill -9 "$RUN"
  run_ended 137
  jq -c '.controller = "ops-elsewhere"' <<<"$record" >"$SPEC/.quorate/lock"
  run_expect 1 quorate apply -auto-approve -var release=3.2.32
  assert_contains "$ERR" "ops-elsewhere"
  assert_contains "$ERR" "quorate -chdir=$SPEC unlock"
  run_expect 1 quorate unlock -var release=3.2.32
  assert_contains "$OUT" "who $(id -un) on ops-elsewhere"
  assert_contains "$ERR" "quorate -chdir=$SPEC unlock -force"
  run_expect 0 quorate unlock -force -json -var release=3.2.32
  assert_eq "$(json "$WORK/OUT" '[.state, .unlocked] | @csv')" '"left",true' "unlock -json"
  run_expect 0 quorate unlock -var release=3.2.32
  assert_contains "$OUT" "nothing to unlock"
}

# Prints the processes that have the host's lock file open.
lock_holders() {
  { find /proc -maxdepth 3 -path '/proc/[0-9]*/fd/*' -lname "$SPEC/members/.quorate/members.lock" 2>/dev/null || true; } |
    cut -d/ -f3 | sort -u
}

# With the record of the last holder, the run would take its lock again, as after a lost connection.
kill_holder() {
  local holder
  holder=$(lock_holders)
  [[ -n $holder ]] && rm -f "$SPEC/members/.quorate/members.last" && kill -9 "$holder"
}

a_lost_lock() {
  start_apply "$1"
  until_a_stop
  wait_for 10 "the lock holder is found and killed" kill_holder
  run_ended 1
  assert_contains "$(cat "$WORK/run")" "lost the lock on"
  assert_eq "$(jq -r 'select(.entry == "lock-lost") | .entry' "$(journal)")" lock-lost "the journal's entry"
  # The current member is up again, and no other was stopped.
  assert_eq "$(jq -r 'select(.entry == "outcome" and .effect.operation.type == "stop") | .effect.member' "$(journal)" | wc -l)" 1 \
    "members stopped"
  all_respond
}

interrupted() {
  start_apply "$1"
  until_a_stop
  kill "-$2" "$RUN"
  run_ended "$3"
  all_respond
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
# The soak is long enough for everything that is tried during the run.
use_process_spec locks 'soak = "6s"' 'verify = "hash"'
use_other_state
apply 3.1.20
start_writer locks "$(endpoints)"

log "a second apply"
a_second_apply
log "after kill -9"
after_kill
stop_writer locks

log "SIGHUP, a lost lock, and lock records from other machines"
"$TESTS/cluster/stop" "$SPEC"
use_process_spec lost 'verify = "hash"'
use_other_state
apply 3.1.20
start_writer lost "$(endpoints)"
records_of_others
interrupted 3.2.32 HUP 129
a_lost_lock 3.2.32

log "closed standard output"
quorate apply -auto-approve -var release=3.2.32 2>&1 | head -n 1 >"$WORK/head"
[[ ${PIPESTATUS[0]} == 0 ]] || fail "apply failed when its output was closed"
assert_no_changes 3.2.32
stop_writer lost
