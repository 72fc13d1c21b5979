#!/usr/bin/env bash
# The cluster changes during an upgrade: an alarm is raised, a member is added, a peer URL changes, the new process dies
# in its soak, a second member dies while one is down, the saved binary disappears, a binary is replaced externally, or
# a member is restarted on a later release. Each time the run stops where it should, a later apply finishes, and the
# writing client loses nothing. A member that hangs briefly is waited for, and the wait is reported immediately.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support faults

version_of() { curl -fsS -m 2 "$(endpoint "$1")/version" | text_field etcdserver; }
runs_version() { [[ $(version_of "$1") == "$2" ]]; }
is_down() { prints_nothing pid_of "$1"; }
all_healthy() {
  local member
  for member in m1 m2 m3; do responds "$member" || return 1; done
}
untouched() { assert_eq "$(running)" "$before" "processes after $1"; }

# halted_untouched WHAT WORD...: checks that the run failed without stopping a member.
halted_untouched() {
  ended 1 "${@:2}"
  assert_no_output "members stopped after $1" stopped_members
  untouched "$1"
}

# The quota is reached while binaries are staged.
an_alarm() {
  local revision
  before=$(running)
  begin 3.2.32 -var gate_timeout=3s
  suspend_at intent prepare
  head -c 1000000 /dev/zero | tr '\0' x >"$WORK/large"
  until ! etcdctl3 put fill/large <"$WORK/large" >/dev/null 2>&1; do :; done
  wait_for 10 "the alarm" has_alarm
  resume
  halted_untouched "an alarm" "alarm NOSPACE on"
  refused 3.2.32 no-alarm NOSPACE "defrag -compact"
  revision=$(etcdctl3 endpoint status -w json | jq '[.[].Status.header.revision] | max')
  etcdctl3 compact "$revision" >/dev/null
  etcdctl3 defrag >/dev/null
  wait_for 10 "the alarm is cleared" disarmed
  wait_for 20 "all are healthy" all_healthy
}
has_alarm() { etcdctl3 alarm list | grep NOSPACE; }
disarmed() { etcdctl3 alarm disarm && prints_nothing etcdctl3 alarm list; }

# A member is added, or a peer URL is changed, before the first stop.
changed_list() {
  local added id port
  before=$(running)
  begin 3.2.32 -var gate_timeout=3s
  suspend_at intent prepare
  # etcd adds a member only after all members have been connected for a while.
  wait_for 90 "a fourth member is registered; $(etcdctl3 member list)" registered
  resume
  added=$(etcdctl3 member list | sed -n 's|^\([0-9a-f]*\),.*http://127.0.0.1:9,.*|\1|p')
  halted_untouched "a member was added" "reports a member list that differs from the plan: added [$added at http://127.0.0.1:9], removed []"
  etcdctl3 member remove "$added" >/dev/null
  begin 3.2.32 -var gate_timeout=3s
  suspend_at intent prepare
  id=$(etcdctl3 member list | sed -n 's|^\([0-9a-f]*\), started, m3,.*|\1|p')
  port=$(etcdctl3 member list | sed -n 's|.*, m3, http://127.0.0.1:\([0-9]*\),.*|\1|p')
  etcdctl3 member update "$id" --peer-urls="http://localhost:$port" >/dev/null
  resume
  halted_untouched "a peer URL was changed" "added [$id at http://localhost:$port], removed [$id at http://127.0.0.1:$port]"
  etcdctl3 member update "$id" --peer-urls="http://127.0.0.1:$port" >/dev/null
}

registered() { etcdctl3 member add m4 --peer-urls=http://127.0.0.1:9 2>>"$WORK/registering"; }

# The new process becomes healthy and then dies.
dies_in_the_soak() {
  local member others
  before=$(running)
  begin 3.2.32 -var soak=1m
  wait_for 60 "a soak" grep -q "soak: " "$WORK/apply"
  member=$(current_member)
  runs_version "$member" 3.2.32 || fail "$member is not running 3.2.32 in its soak"
  kill -9 "$(pid_of "$member")"
  ended 1 "reverted $member runs its old binary again"
  assert_eq "$(version_of "$member")" 3.1.20 "version of $member"
  others=$(grep -v "/$member/etcd" <<<"$before")
  assert_eq "$(running | grep -v "/$member/etcd")" "$others" "the other members' processes"
  assert_no_changes 3.1.20
}

# Another member dies while the current one is down. The current one is started, and nothing else is touched.
another_dies() {
  local ours other
  begin 3.2.32 -var gate_timeout=5s
  suspend_when_down 1
  ours=$(current_member)
  is_down "$ours" || fail "$ours was restarted before the controller was suspended"
  # Pick a follower, so that the writer does not wait for an election.
  other=$(follower_but "$ours")
  stop_manually "$other" KILL
  resume
  wait_for 20 "$ours is serving again" responds "$ours"
  ended 1 "$other does not respond"
  assert_eq "$(stopped_members)" "$ours" "members stopped"
  assert_no_output "rolled-back members" rolled_back_members
  is_down "$other" || fail "$other was started by the run that found it dead"
  DONE=$ours
  a_lost_saved_binary
}
follower_but() {
  local member id
  for member in m1 m2 m3; do
    [[ $member != "$1" ]] || continue
    id=$(curl -fsS -m 2 "$(endpoint "$member")/v2/stats/self" | jq -r .state)
    [[ $id == StateLeader ]] || { echo "$member" && return; }
  done
}

# The new process dies and the saved binary is gone. The run reports the state and how to recover, which the next apply
# then does. Starts with one member down.
a_lost_saved_binary() {
  local ours others
  begin 3.2.32 -var soak=8s -var hold_before=no-return
  wait_for 90 "a soak after a stop" soaks_after_a_stop
  ours=$(current_member)
  others=$(running | grep -v "/$ours/etcd")
  kill -STOP "$CONTROLLER"
  rm -r "$SPEC/members/.quorate/3.1.20"
  kill -9 "$(pid_of "$ours")"
  resume
  ended 1 "rolling back the member also failed: $ours: " "$SPEC/members/.quorate/3.1.20/etcd" "recover manually" " apply -var release=3.2.32"
  assert_eq "$(running | grep -v "/$ours/etcd")" "$others" "the other members' processes"
  assert_eq "$(jq -r 'select(.entry == "run-ended") | .ending.rolled_back' "$JOURNAL")" null "member reported as rolled back"
  SECOND=$ours
}
soaks_after_a_stop() { at outcome stop && tail -n 1 "$WORK/apply" | grep "soak: "; }

# The new binary was installed externally over the running one.
replaced_externally() {
  local last
  last=$(printf '%s\n' m1 m2 m3 | grep -vx -e "$DONE" -e "$SECOND")
  assert_eq "$(version_of "$last")" 3.1.20 "version of $last"
  cp "$("$TESTS/fixtures/get" 3.2.32)/etcd" "$SPEC/members/$last/etcd.new"
  mv "$SPEC/members/$last/etcd.new" "$SPEC/members/$last/etcd"
  run_expect 2 quorate plan -detailed-exitcode -var release=3.2.32
  assert_contains "$OUT" "$SPEC/members/$last/etcd is now 3.2.32, but the process still runs 3.1.20"
  apply 3.2.32
  for member in m1 m2 m3; do assert_eq "$(version_of "$member")" 3.2.32 "version of $member"; done
}

# The next member is restarted externally on a release two minor versions ahead.
started_ahead() {
  local next pid
  begin 3.2.32
  suspend_at outcome start
  next=$(follower_but "$(current_member)")
  stop_manually "$next"
  cp --remove-destination "$("$TESTS/fixtures/get" 3.3.27)/etcd" "$SPEC/members/$next/etcd"
  start_manually "$next"
  wait_for 20 "$next is running 3.3.27" runs_version "$next" 3.3.27
  pid=$(pid_of "$next")
  resume
  ended 1 "$next was not stopped" "it now runs 3.3.27, but the plan changes it from 3.1.20 to 3.2.32" "quorate plan"
  assert_eq "$(pid_of "$next")" "$pid" "process of $next"
  assert_no_output "rolled-back members" rolled_back_members
}

# An observation that is waiting for a hung member is reported while it waits.
another_hangs() {
  local other
  begin 3.2.32
  suspend_when_down 1
  other=$(pid_of "$(follower_but "$(current_member)")")
  kill -STOP "$other"
  resume
  wait_for 20 "the wait is reported" grep -qE "waiting 1 s .* for: the members to respond" "$WORK/apply"
  kill -CONT "$other"
  ended 0 "cluster test is at 3.2.32"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
use_process_spec changing 'settings = { quota-backend-bytes = "16000000" }' 'verify = "hash"' 'soak = "300ms"'
apply 3.1.20
log "an alarm during the run"
an_alarm
start_writer changing "$(endpoints)"
log "a member list change during the run"
changed_list
log "the new process dies in its soak"
dies_in_the_soak
log "another member dies while one is down, then the saved binary is lost"
another_dies
log "a binary that was replaced externally"
replaced_externally
stop_writer changing
use_process_spec ahead 'verify = "hash"'
apply 3.1.20
log "a member restarted externally on a later release"
started_ahead
use_process_spec hanging 'verify = "hash"' 'soak = "300ms"'
apply 3.1.20
log "a member that hangs while another one is down"
another_hangs
