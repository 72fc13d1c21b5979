#!/usr/bin/env bash
# Hooks run around each member, and a run stops when one fails, hangs or changes the member.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance pages

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
use_process_spec hooks 'release = "3.5.37"' 'soak = "0s"'
run_expect 0 quorate apply -auto-approve
assert_all_serve() { m1_etcdctl endpoint health --cluster >/dev/null 2>&1 || fail "a member is not healthy"; }

# Each call records whether etcd itself finds the member healthy.
for member in m1 m2 m3; do endpoint "$member" >"$SPEC/$member.url"; done
cat >"$SPEC/balancer" <<'SCRIPT'
#!/bin/sh
cd "${0%/*}" || exit
if curl -fsS -m 5 "$(cat "$QUORATE_MEMBER.url")/health" 2>/dev/null | grep -q true; then state=up; else state=down; fi
echo "$QUORATE_MEMBER $QUORATE_CLUSTER $QUORATE_OPERATION $QUORATE_HOOK $state" >>calls
echo "<b>$1</b>" >&2
SCRIPT
chmod +x "$SPEC/balancer"
# assert_calls OPERATION CALL...: each member has had these calls in its turn.
assert_calls() {
  assert_eq "$(cut -d' ' -f1 "$SPEC/calls" | uniq | sort | xargs)" "m1 m2 m3" "the turns"
  assert_eq "$(cut -d' ' -f2- "$SPEC/calls")" "$(for _ in 1 2 3; do printf "test $1 %s\n" "${@:2}"; done)" "the calls"
  rm "$SPEC/calls"
}
documented() { page_blocks how-to/hooks#run-hooks-around-each-member hcl; }
{ documented && printf 'hook "while_stopped" {\n command = ["%s", "%s"]\n during = ["upgrade"]\n}\n' "$SPEC/balancer" "\$(id)"; } |
  declare_blocks

run_expect 0 briefly restart -auto-approve
page_shows how-to/hooks#run-hooks-around-each-member "quorate restart" '/^Plan:/,$' '/^ +[0-9]+  /'
assert_calls restart "before_stop up" "after_start up"
run_expect 0 quorate report -out="$WORK/report.html"
assert_contains "$(sed -n '/<h2>Hooks/,/<h2>Unexpected/p' "$WORK/report.html")" "&lt;b&gt;remove"

# failing POINT SCRIPT [ATTRIBUTE]: declares one hook, which runs in the member's directory.
failing() {
  printf '#!/bin/sh\ncd "%s/members/%s" || exit\n%s\n' "$SPEC" "\$QUORATE_MEMBER" "$2" | install /dev/stdin "$SPEC/failing"
  printf 'hook "%s" {\n command = ["%s"]\n %s\n}\n' "$1" "$SPEC/failing" "${3-}" | declare_blocks
}
log "a failed hook leaves the member running as it was"
cp "$SPEC/cluster.hcl" "$WORK/good.hcl"
failing while_stopped 'echo no mirror; exit 100'
run_expect 1 briefly restart -auto-approve
assert_contains "$OUT" "exited with status 100"
assert_contains "$OUT" "no mirror"
assert_eq "$(members_of stop | wc -w)" 1 "members stopped"
assert_all_serve

failing while_stopped 'sleep 600' 'timeout = "2s"'
run_expect 1 quorate apply -auto-approve -var release=3.6.18
assert_contains "$OUT" "did not finish within 2"
at_version 3.5.37
assert_all_serve

log "a repair runs no hooks"
failing before_stop 'exit 1'
before=$(running)
run_expect 1 quorate restart -auto-approve
assert_eq "$(running)" "$before" processes
stop_manually m2 TERM
run_expect 0 quorate apply -auto-approve -replace=m2

log "a hook that replaces the binary"
binary=$(readlink "/proc/$(pid_of m1)/exe")
binary=${binary#"$SPEC/members/m1/"}
failing while_stopped "cp '$("$TESTS/fixtures/get" 3.6.18)/etcd' new && mv new '$binary'"
run_expect 1 quorate restart -auto-approve
assert_contains "$OUT" "the previous binary was reinstalled"
at_version 3.5.37

log "a hook that changes the options"
failing while_stopped 'echo --force-new-cluster=true >>args'
run_expect 1 quorate restart -auto-approve
assert_contains "$OUT" "has changed the member's options (force-new-cluster)"
member=$(members_of stop)
assert_no_output "the process of $member" pid_of "$member"
sed -i '$d' "$SPEC/members/$member/args"
run_expect 0 quorate apply -auto-approve

log "the gates are checked again after a hook"
set_variable gate_timeout '"3s"'
failing before_stop "if [ \$QUORATE_MEMBER = m3 ]; then kill -9 $(pid_of m1); else kill -9 $(pid_of m3); fi"
run_expect 1 quorate restart -auto-approve
assert_no_output "members stopped" members_of stop
set_variable gate_timeout '"60s"'
run_expect 0 quorate apply -auto-approve

log "a hook ends without its controller, and the next pass puts the member back into service"
failing while_stopped "echo \$\$ >'$WORK/hook.pid'; sleep 600" 'timeout = "8s"'
in_background restart -auto-approve
wait_for 60 "the hook runs" test -s "$WORK/hook.pid"
kill -KILL "$RUN"
run_ended 137
hook_has_ended() { ! ps -o stat= -p "$(<"$WORK/hook.pid")" | grep -qv Z; }
wait_for 15 "the hook has ended" hook_has_ended
cp "$WORK/good.hcl" "$SPEC/cluster.hcl"
run_expect 0 quorate restart -auto-approve
assert_eq "$(grep -c 'after_start up' "$SPEC/calls")" 3 "members put back"
rm "$SPEC/calls"

log "an upgrade and a defragmentation"
cp "$WORK/good.hcl" "$SPEC/cluster.hcl"
set_variable release '"3.6.18"'
run_expect 0 quorate apply -auto-approve
assert_calls upgrade "before_stop up" "while_stopped down" "after_start up"
assert_contains "$(cat "$(journal)")" "<b>\$(id)</b>"
run_expect 0 quorate defrag -auto-approve
assert_calls defrag "before_stop up" "after_start up"
