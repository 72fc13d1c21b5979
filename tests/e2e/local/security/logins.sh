#!/usr/bin/env bash
# A cluster behind a jump host, whose account has tcsh as its login shell. Quorate uses the masters that the user has
# opened, and tells dead hosts from a dead jump host. It also upgrades under nohup.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

CONFIG=$WORK/ssh_config
# configure [LINE...]: the members are behind the jump host. LINEs override that.
configure() {
  printf '%s\n' "$@" 'Host m1 m2 m3' 'ProxyJump jump' "ControlPath $WORK/%n" | cat - "$WORK"/{hosts,jump}/ssh_config >"$CONFIG"
}
# login_shell SHELL: sshd gives commands to SHELL, as if it were the account's.
login_shell() {
  # shellcheck disable=SC2016 # for sshd
  printf 'command="exec env HOME=%s %s -c \\"$SSH_ORIGINAL_COMMAND\\"" %s\n' "$WORK" "$1" "$(<"$WORK/hosts/id.pub")" \
    >"$WORK/hosts/authorized_keys"
}
end_master() { ssh -F "$CONFIG" -O exit "$1" 2>/dev/null || true; }
# has_only_cause KIND: leaves the status in $WORK/status.
has_only_cause() {
  quorate status -json >"$WORK/status" || true
  [[ $(json "$WORK/status" '[.. | .causes? // empty | .[].kind] | join(" ")') == "$1" ]]
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
start_sshd hosts m1 m2 m3
start_sshd jump jump
configure
login_shell tcsh
use_spec logins process-ssh < <(process_variables "ssh_config = \"$CONFIG\"" "dir = \"$WORK/members\"" 'verify = "hash"' \
  'release = "3.1.20"')
on_exit "$TESTS/cluster/stop" "$WORK/members"
run_expect 0 quorate apply -auto-approve

log "the user's masters"
mkdir "$WORK/imported"
import=("$QUORATE" "-chdir=$WORK/imported" import -use-master "-ssh-config=$CONFIG" "-process=$WORK/members" m1)
run_expect 1 "${import[@]}"
open_master=$(collapse_whitespace "$ERR" | grep -o 'ssh -fN [^`]*ssh_config m1' | head -n 1) || fail "no command in: $ERR"
on_exit end_master m1
eval "$open_master"
: >"$WORK/hosts/authorized_keys"
run_expect 0 "${import[@]}"
grep -qE 'use_master += true' "$WORK/imported/cluster.hcl" || fail "no use_master in: $(<"$WORK/imported/cluster.hcl")"
run_expect 0 "$QUORATE" "-chdir=$WORK/imported" plan -detailed-exitcode
ssh -F "$CONFIG" -O check m1 || fail "the user's master has ended"
end_master m1
login_shell tcsh

log "the terminal closes during an upgrade under nohup"
before=$(journals)
nohup "$QUORATE" -chdir="$SPEC" apply -auto-approve -var release=3.2.32 >"$WORK/run" 2>&1 </dev/null &
RUN=$!
on_exit stop_child "$RUN"
wait_for 90 "the run's journal" started_or_exited "$before"
journal_reaches "$RUN" 1 "$(entry_of intent stop)"
kill -HUP "$RUN"
run_ended 0
at_version 3.2.32
echo 'release = "3.2.32"' >"$SPEC/upgraded.auto.hclvars"
for shell in fish zsh; do
  login_shell "$shell"
  assert_no_changes 3.2.32
done

log "a dead jump host"
closed_port=$("$TESTS/tools/free-ports" 1)
configure 'Host jump' "Port $closed_port"
run_expect 1 quorate status -json
cp "$WORK/OUT" "$WORK/status"
assert_contains "$(<"$WORK/status")" "the login to the jump host jump failed"
for harmful in '"recover"' 'quorate recover' -replace; do assert_not_contains "$(<"$WORK/status")" "$harmful"; done
assert_contains "$(<"$WORK/status")" "m1, m2, m3: cannot connect"
run_expect 1 quorate plan -replace=m1
assert_contains "$OUT$ERR" "the login to the jump host jump failed"
assert_not_contains "$OUT$ERR" "quorate recover"

log "two dead hosts behind the jump host"
configure 'Host m2 m3' "Port $closed_port"
for member in m2 m3; do "$TESTS/cluster/stop" "$WORK/members/$member"; done
wait_for 20 "the diagnosis" has_only_cause host-unreachable
assert_contains "$(<"$WORK/status")" "-lost=m2"
