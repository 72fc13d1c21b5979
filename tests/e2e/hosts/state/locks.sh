#!/usr/bin/env bash
# Host locks over a real sshd, from two state directories. A second apply is refused and names the holder, and works
# immediately once the first is killed. A suspended controller loses its locks after about a minute, and notices that
# before it changes anything else, also if a colleague has started the cluster that it was restoring. Tested through sudo and as root.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support faults

use_two_specs() {
  use_lab_spec "$1" "${@:2}"
  OTHER=$WORK/$1-other
  mkdir "$OTHER"
  cp -P "$SPEC"/* "$OTHER/"
}
from_other() { SPEC=$OTHER "$@"; }
refused_by_lock() {
  run_expect 1 quorate apply -auto-approve -var release=3.2.32
  for word in "is locked by another run (/run/quorate/etcd.service.lock)" "process $CONTROLLER" "since 20"; do
    assert_contains "$ERR" "$word"
  done
}
locks() { each_lab_host lock_on; }
lock_on() { on_host "$1" 'find /run/quorate -name "*.lock*"'; }
no_locks() { prints_nothing lock_on h1 && prints_nothing lock_on h2 && prints_nothing lock_on h3; }
forget() { on_host "$1" "rm -rf /var/lib/etcd.quorate-* /usr/local/lib/quorate"; }
is_healthy() { "${IN_NET[@]}" curl -fsS -m 2 "http://10.77.0.1${1#h}:2379/health" | grep true; }

# killed NAME KIND [LINE...]
killed() {
  local start_time
  use_two_specs "$@"
  begin 3.2.32
  assert_eq "$(locks | wc -l)" 3 "locks"
  # The hosts have not noticed yet that the controller is suspended.
  suspend_at outcome stop
  from_other refused_by_lock
  kill -9 "$CONTROLLER"
  ended 137
  start_time=$(date +%s%N)
  from_other apply 3.2.32
  echo "note: $1: a new apply started immediately after kill -9, and took $((($(date +%s%N) - start_time) / 1000000)) ms"
  no_locks || fail "locks left: $(locks)"
}

suspended() {
  use_two_specs suspended adopt
  begin 3.2.32
  wait_in_run "a member is done and healthy" member_is_done
  kill -STOP "$CONTROLLER"
  wait_for 120 "the hosts have released the locks" no_locks
  resume
  # No other run has held the locks meanwhile, so this one takes them again.
  ended 0
  each_lab_host wait_for 30 "all are healthy" is_healthy
  assert_no_changes 3.2.32
}

overtaken() {
  local processes
  run_expect 0 quorate backup -var release=3.2.32
  in_background restore -auto-approve -accept=revisions-go-back -var release=3.2.32 latest
  journal_reaches "$RUN" 1 "$(entry_of intent stop-all)"
  CONTROLLER=$(jq -r 'select(.entry == "run-started") | .pid' "$(journal)")
  kill -STOP "$CONTROLLER"
  on_exit kill_controller "$CONTROLLER"
  wait_for 120 "the hosts have released the locks" no_locks
  from_other run_expect 0 quorate apply -auto-approve -var release=3.2.32
  wait_for 30 "the cluster takes a write" lab_etcdctl put since yes
  processes=$(each_lab_host process_on)
  resume
  run_ended 1
  assert_contains "$(collapse_whitespace "$(<"$WORK/run")")" "another run has taken it"
  assert_eq "$(each_lab_host process_on)" "$processes" "the members' processes"
  assert_eq "$(lab_etcdctl get since --print-value-only)" yes "the later write"
  run_expect 0 quorate status -var release=3.2.32
}
process_on() { on_host "$1" pgrep -x etcd; }
member_is_done() { at outcome start && each_lab_host is_healthy; }

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
start_lab 3
lab_etcd 3.1.20 --config flags
# shellcheck disable=SC2153 # from etcd.env
start_writer killed "$ENDPOINTS" "${WRITER_TLS[@]}"
killed sudo adopt-all 'user = "deploy"' 'become = "sudo"'
stop_writer killed
"$TESTS/lab/remove-etcd"
each_lab_host forget
lab_etcd 3.1.20 --config flags
start_writer suspended "$ENDPOINTS" "${WRITER_TLS[@]}"
suspended
stop_writer suspended
overtaken
