# shellcheck shell=bash
# Helpers for tests in which the controller loses its link or vanishes. Source it after tests/support/lib.sh.

# Drops the packets of SSH and of the Kubernetes API. Clients still reach the members.
cut_link() {
  "${IN_NET[@]}" nft -f - <<'RULES'
add table inet link
add chain inet link output { type filter hook output priority 0; }
add rule inet link output tcp dport { 22, 6443 } drop
RULES
}
restore_link() { "${IN_NET[@]}" nft delete table inet link; }

# Adds a hook to the spec that holds a run while a member is stopped, if `hold_at_stop` has asked for that.
add_holding_hook() {
  # shellcheck disable=SC2016 # the hook's shell expands these
  printf '%s\n' 'mv hold held 2>/dev/null || exit 0' 'echo "$QUORATE_MEMBER" >held' 'while [ -e held ]; do sleep 0.1; done' >"$SPEC/hold.sh"
  sed -i '/^cluster /,/^}/s|^}|  hook "while_stopped" {\n    on = "controller"\n    command = ["sh", "hold.sh"]\n  }\n}|' "$SPEC/cluster.hcl"
}
hold_at_stop() { touch "$SPEC/hold"; }
# Waits for the run to be held, and sets $STOPPED to the member.
# shellcheck disable=SC2034 # for the caller
await_stop() {
  wait_for 120 "a member is stopped" is_held_or_exited
  STOPPED=$(cat "$SPEC/held") || fail "the run has ended before a stop: $(tail -n 30 "$WORK/run")"
}
is_held_or_exited() { [[ -s $SPEC/held ]] || ! kill -0 "$RUN"; }
release_hold() { rm -f "$SPEC/held"; }

# Makes the next swap on a host linger, so that the controller can vanish before it starts the member.
slow_down_swap() {
  on_host "$1" "touch /run/slow-swap && cat >/usr/local/bin/mv && chmod +x /usr/local/bin/mv" <<HOST
#!/bin/sh
/bin/mv "\$@" || exit
for target; do :; done
[ "\$target" = $BINARY ] && /bin/mv /run/slow-swap /run/swapped 2>/dev/null || exit 0
sleep 5
HOST
}
end_slow_swap() { on_host "$1" rm -f /usr/local/bin/mv /run/slow-swap /run/swapped; }

# comes_back CMD...: waits until CMD shows that the stopped member serves. The timer takes 40 s, and the rest is for a busy machine.
comes_back() {
  local began=$SECONDS
  wait_for 40 "the member serves without the controller" slowly "$@"
  echo "note: the member served again after $((SECONDS - began)) s"
}
slowly() { sleep 1 && "$@"; }

# vanishes CMD...: ends the run as a closed laptop does, and restores the link once CMD succeeds.
vanishes() {
  cut_link
  kill -9 "$RUN"
  run_ended 137
  release_hold
  comes_back "$@"
  restore_link
}

# loses_link CMD...: cuts the link of a held run, and restores it once CMD succeeds.
loses_link() {
  cut_link
  release_hold
  comes_back "$@"
  restore_link
}

lab_member_serves() { "${IN_NET[@]}" curl -fsS -m 2 "${CURL_TLS[@]}" "${ENDPOINTS%%:*}://10.77.0.1${1: -1}:2379/health" | grep '"true"'; }
lab_members_serve() { lab_member_serves h1 && lab_member_serves h2 && lab_member_serves h3; }

TIMER_NOTICE="the restart timer on its host started it"
LINK_NOTICE="for: the link to the hosts"

# assert_no_timer HOST
assert_no_timer() {
  wait_for 10 "the timer on $1 has exited" exits_with 1 on_host "$1" 'pgrep -f "[.]timer/run"'
  assert_no_output "files of a timer on $1" on_host "$1" "for dir in /run/quorate /etc /usr/local /opt /var/lib/etcd*; do
    [ ! -e \$dir ] || find \$dir -ignore_readdir_race -name '*.timer' -path '/run/*' -o -name '*.quorate-old' || exit; done"
}

# survives_on_lab_hosts: upgrades the lab's members to 3.6.18, through a vanished controller and a lost link.
survives_on_lab_hosts() {
  add_holding_hook
  declare_version 3.6.18
  start_writer link "$ENDPOINTS" --api v3 "${WRITER_TLS[@]}"

  log "the controller vanishes while a member is stopped"
  hold_at_stop
  in_background apply -auto-approve
  await_stop
  vanishes lab_members_serve

  log "it vanishes during a swap"
  rm -rf "${SPEC:?}/.quorate"
  in_background apply -auto-approve -lock-timeout=3m
  journal_reaches "$RUN" 1 "$(entry_of intent swap-binary)"
  sleep 0.2
  vanishes lab_members_serve
  assert_contains "$(<"$WORK/run")" "$TIMER_NOTICE"

  log "the link is lost while a member is stopped"
  hold_at_stop
  in_background apply -auto-approve -lock-timeout=3m
  await_stop
  loses_link lab_members_serve
  run_ended 0
  assert_contains "$(<"$WORK/run")" "$LINK_NOTICE"
  lab_at_version 3.6.18
  each_lab_host assert_no_timer
  run_expect 0 quorate plan -detailed-exitcode
  stop_writer link
}
