#!/usr/bin/env bash
# The host drops the SSH connections while a bad binary is being rolled back, and right after a stop. Quorate reconnects,
# takes its lock again and continues. A host that stays unreachable is given up after a timeout.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

# Kills every sshd session, but not the listener.
kill_sessions() {
  local pid
  for pid in $(ps -o pid= --ppid "$(cat "$WORK/sshd/pid")"); do kill -9 "$pid" 2>/dev/null || true; done
}

# begin EFFECT ARG...: runs apply in the background, and returns at the first intent of EFFECT (stop, copy-data-dir or
# put-back).
begin() {
  in_background apply -auto-approve "${@:2}"
  journal_reaches "$RUN" 1 "$(entry_of intent "$1")"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
start_sshd sshd m1 m2 m3
use_spec lost process-ssh < <(process_variables "ssh_config = \"$WORK/sshd/ssh_config\"" "dir = \"$WORK/members/hosts\"" \
  'reconnect_for = "10s"' 'link_timeout = "15s"')
on_exit "$TESTS/cluster/stop" "$WORK/members/hosts"
apply 3.1.20
put_data_v3
start_writer lost "$(endpoints)"

log "disconnected while a member is rolled back"
bad_release "$WORK/bad" EVERYWHERE=0 HANGS=0
begin put-back -var release=3.2.32 -var "releases=$WORK/bad"
kill_sessions
run_ended 1
assert_contains "$(cat "$WORK/run")" "runs its old binary again"
for member in m1 m2 m3; do
  assert_contains "$(curl -fsS -m 2 "$(endpoint "$member")/version")" '"etcdserver":"3.1.20"'
done

log "disconnected right after a stop"
begin stop -var release=3.2.32
kill_sessions
journal_reaches "$RUN" 2 "$(entry_of intent copy-data-dir)"
assert_no_output "entries of a run that has given up" jq -c 'select(.entry == "lock-lost" or .entry == "run-ended")' "$(journal)"

log "the host stays unreachable while the next member is down"
"$TESTS/sshd/stop" "$WORK/sshd"
run_ended 1
assert_contains "$(cat "$WORK/run")" "was not back within 15s"
assert_contains "$(cat "$WORK/run")" " apply -var release=3.2.32"
"$TESTS/sshd/start" "$WORK/sshd" m1 m2 m3

log "once the host is back, the same command finishes"
run_expect 0 quorate apply -auto-approve -var release=3.2.32
assert_no_changes 3.2.32
stop_writer lost
for member in m1 m2 m3; do
  assert_contains "$(curl -fsS -m 2 "$(endpoint "$member")/version")" '"etcdserver":"3.2.32"'
  assert_eq "$(pgrep -fc "^$WORK/members/hosts/$member/etcd")" 1 "processes of $member"
done
