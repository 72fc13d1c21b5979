#!/usr/bin/env bash
# Plain processes over a slow SSH link: a real stall is caught, a suspended controller changes nothing under the member that its host
# has started meanwhile, and a member that on_failure = "halt" has left stays down.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support link

pids() { for member in m1 m2 m3; do pid_of "$member"; done; }

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
start_sshd sshd m1 m2 m3
use_spec absent process-ssh < <(process_variables "ssh_config = \"$WORK/sshd/ssh_config\"" "dir = \"$WORK/absent/members\"" 'verify = "hash"')
on_exit "$TESTS/cluster/stop" "$SPEC/members"
apply 3.1.20
add_holding_hook
start_writer absent "$(endpoints)"

log "the controller is suspended at a stop, for longer than the timer waits"
hold_at_stop
in_background apply -auto-approve -var release=3.2.32 -var soak=30s
await_stop
kill -STOP "$RUN"
release_hold
comes_back responds "$STOPPED"
assert_contains "$(curl -fsS "$(endpoint "$STOPPED")/version")" '"etcdserver":"3.1.20"'
kill -CONT "$RUN"
journal_reaches "$RUN" 1 "$(entry_of outcome start)"
kill -INT "$RUN"
run_ended 130
assert_contains "$(<"$WORK/run")" "$TIMER_NOTICE"
operations=$(jq -r 'select(.entry == "intent") | .effect.operation.type // empty' "$(journal)" | grep -xE 'stop|copy-data-dir|swap-binary' | xargs)
[[ $operations =~ ^stop\ (copy-data-dir\ )?stop\ copy-data-dir\ swap-binary$ ]] || fail "the member was not stopped again first: $operations"
run_expect 0 quorate rollback -auto-approve -var release=3.2.32

log "a real stall behind a slow link ends the run"
cp "$WORK/sshd/ssh_config" "$WORK/fast_config"
sed -i "s|^  HostName .*|&\n  ProxyCommand $TESTS/tools/slow-link %h %p 50 2500000|" "$WORK/sshd/ssh_config"
sed -i.plain 's/^  rollout {$/&\n    slo { max_stall = "2s" }/' "$SPEC/cluster.hcl"
in_background restart -auto-approve -var release=3.1.20 -var soak=30s
journal_reaches "$RUN" 1 "$(entry_of outcome start)"
mapfile -t frozen < <(pids)
kill -STOP "${frozen[@]}"
journal_reaches "$RUN" 1 '"entry":"stall-too-long"'
kill -CONT "${frozen[@]}"
run_ended 1
assert_contains "$(<"$WORK/run")" "no member responded for"
mv "$SPEC/cluster.hcl.plain" "$SPEC/cluster.hcl"
mv "$WORK/fast_config" "$WORK/sshd/ssh_config"
for member in m1 m2 m3; do wait_for 20 "$member serves again" responds "$member"; done

log "halt leaves no timer that could start the member"
bad_release "$WORK/bad" EVERYWHERE=0 HANGS=0
run_expect 1 quorate apply -auto-approve -var release=3.2.32 -var "releases=$WORK/bad" -var on_failure=halt
assert_no_output "files of a timer" find "$SPEC/members" -name '*.timer' -o -name '*.quorate-old'
sleep 50
assert_eq "$(pids | wc -l)" 2 "running members"
stop_writer absent
