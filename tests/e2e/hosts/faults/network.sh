#!/usr/bin/env bash
# Network and account failures: unreachable hosts and ports, a member partitioned from its peers, a member whose version
# the leader cannot query, rejected keys, shells and sudo, and login banners. Each failure gets its own diagnosis and
# hint. The writing client loses nothing, and apply finishes once the failure is over.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support faults

is_healthy() { "${IN_NET[@]}" curl -fsS -m 2 "http://10.77.0.1${1#h}:2379/health" | grep true; }
all_healthy() { is_healthy h1 && is_healthy h2 && is_healthy h3; }
unit_started() { on_host "$1" systemctl show -p ActiveEnterTimestampMonotonic --value etcd.service; }
nothing_was_started() { assert_eq "$(each_lab_host unit_started)" "$started" "etcd start times after $1"; }

# cut MATCH...: drops frames between hosts. Traffic to and from the controller takes another path.
cut() { "${IN_NET[@]}" nft "add rule bridge faults forward $* drop"; }
# cut_controller MATCH...: drops packets from the controller to the hosts.
cut_controller() { "${IN_NET[@]}" nft "add rule inet faults output $* drop"; }
repair() { "${IN_NET[@]}" nft flush ruleset && make_rules; }
make_rules() {
  "${IN_NET[@]}" nft -f - <<'RULES'
add table bridge faults
add chain bridge faults forward { type filter hook forward priority 0; }
add table inet faults
add chain inet faults output { type filter hook output priority 0; }
RULES
}

# plan_fails_with WORD...: checks that plan fails and prints each WORD.
plan_fails_with() {
  local word
  run_expect 1 quorate plan -var release=3.2.32
  for word in "$@"; do assert_contains "$OUT$ERR" "$word"; done
}

unreachable() {
  # sshd responds, but etcd does not.
  on_host h2 'systemctl kill --signal=STOP etcd.service'
  plan_fails_with member-answers "the process of h2 is running, but etcd does not respond" \
    "its process was suspended" "kill -CONT"
  assert_not_contains "$OUT$ERR" host-reachable
  on_host h2 'systemctl kill --signal=CONT etcd.service'
  wait_for 30 "all are healthy" all_healthy
  # The reverse: etcd responds to its peers, but SSH is blocked.
  cut_controller ip daddr 10.77.0.12 tcp dport 22
  plan_fails_with host-reachable "h2" "timed out" "check that the host is up"
  assert_not_contains "$OUT$ERR" member-answers
  is_healthy h2 >/dev/null || fail "h2 is not healthy"
  repair
  # Nothing listens, so the connection is refused immediately and reported as such.
  on_host h2 'systemctl stop ssh.socket ssh.service' || true
  plan_fails_with host-reachable "h2" "Connection refused"
  "$TESTS/lab/power" h2 cycle
  wait_for 60 "h2 is back" on_host h2 true
  wait_for 60 "all are healthy" all_healthy
}

# refused_account WORD LINE...: checks that with these spec lines the connection fails with WORD.
refused_account() {
  local word=$1
  shift
  tried=$((${tried:-0} + 1))
  use_lab_spec "account$tried" adopt-all "$@"
  plan_fails_with host-reachable "$word"
}

accounts() {
  local jump=$WORK/jump_config
  refused_account "sudo requires a password" 'user = "asksudo"' 'become = "sudo"'
  # sudo asks for a password before it reports that a user is not in sudoers.
  refused_account "sudo requires a password" 'user = "nosudo"' 'become = "sudo"'
  refused_account "the host accepts none of the offered keys for this user" 'user = "nobody"'
  on_host h2 'usermod -s /usr/sbin/nologin nosudo'
  refused_account "the account's login shell exited" 'user = "nosudo"'
  on_host h2 'mv /usr/bin/sudo /usr/bin/sudo.kept'
  refused_account "there is no sudo on the host" 'user = "deploy"' 'become = "sudo"'
  on_host h2 'mv /usr/bin/sudo.kept /usr/bin/sudo'
  cp "$LAB_DIR/known_hosts" "$WORK/known_hosts"
  sed -i '/h2 /s/AAAA[^ ]*/AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA/' "$LAB_DIR/known_hosts"
  refused_account "the host key has changed" 'user = "root"'
  sed -i '/h2 /d' "$LAB_DIR/known_hosts"
  refused_account "the host key is unknown" 'user = "root"'
  cp "$WORK/known_hosts" "$LAB_DIR/known_hosts"
  # MaxSessions 1, a different port and a jump through h1 must all work.
  on_host h2 'printf "MaxSessions 1\nPort 22\nPort 2222\n" >/etc/ssh/sshd_config.d/faults.conf && systemctl restart ssh'
  {
    printf 'Host 10.77.0.12\n  Port 2222\n  HostKeyAlias 10.77.0.12\n  ProxyCommand ssh -F "%s" -W %%h:%%p 10.77.0.11\n' "$LAB_DIR/ssh_config"
    cat "$LAB_DIR/ssh_config"
  } >"$jump"
  cut_controller ip daddr 10.77.0.12
  use_lab_spec through adopt
  ln -sf "$jump" "$SPEC/ssh_config"
  run_expect 2 quorate plan -detailed-exitcode -var release=3.2.32
  repair
}

noise() {
  on_host "$1" 'echo "Banner /etc/motd.noise" >>/etc/ssh/sshd_config.d/faults.conf
    printf "WARNING: authorized use only\n{\"format\": 1}\n" >/etc/motd.noise
    printf "echo hello from bashrc; echo and its errors >&2; export LC_ALL=de_DE.UTF-8 LANG=tr_TR.UTF-8\n" |
      tee /root/.bashrc /home/deploy/.bashrc >/dev/null
    chsh -s /bin/bash root; systemctl restart ssh'
}
is_noisy() { assert_contains "$("$TESTS/lab/exec" "$1" true 2>/dev/null)" "hello from bashrc"; }
# Strip the noise from the test's own commands.
on_host() { "$TESTS/lab/exec" "$@" 2>/dev/null | sed '/^hello from bashrc$/d'; }

partitioned_from_peers() {
  # Partitioned during planning.
  cut ip saddr 10.77.0.13
  cut ip daddr 10.77.0.13
  wait_for 30 "h3 has no leader" no_leader h3
  plan_fails_with "h3"
  grep -qE "one-leader|members-healthy|member-answers" <<<"$OUT$ERR" || fail "no health rule in: $OUT$ERR"
  nothing_was_started "h3 was partitioned"
  repair
  wait_for 60 "all are healthy" all_healthy
  # Partitioned while binaries are staged, which the gate before the first stop detects. The partition is one-way: h3
  # can dial the others, but they cannot reach it.
  begin 3.2.32
  suspend_at intent prepare
  cut ip daddr 10.77.0.13 tcp dport 2380
  cut ip saddr 10.77.0.13 tcp sport 2379
  cut ip daddr 10.77.0.13 tcp sport 2380
  wait_for 60 "h3 has no leader" no_leader h3
  resume
  ended 1 "h3"
  assert_no_output "members stopped while h3 was partitioned" stopped_members
  nothing_was_started "h3 was partitioned during a run"
  repair
  wait_for 60 "all are healthy" all_healthy
}
no_leader() { on_host "$1" "curl -sS -m 2 http://127.0.0.1:2379/metrics" | grep -E '^etcd_server_has_leader 0'; }

version_that_does_not_move() {
  local first last address
  begin 3.2.32
  # First, a host hangs while its member starts. The output names it, and the delay is not blamed on the member.
  suspend_at outcome start
  first=$(current_member)
  "$TESTS/lab/power" "$first" freeze
  resume
  wait_in_run "the unresponsive host is named" grep "the host of $first to respond" "$WORK/apply"
  "$TESTS/lab/power" "$first" thaw
  suspend_at outcome stop 3
  last=$(current_member)
  address=10.77.0.1${last#h}
  # The leader asks for the member's version over a new connection to its peer URL. Raft continues over the connections
  # that the member opens itself.
  cut ip daddr "$address" tcp dport 2380 'tcp flags & (syn | ack) == syn'
  resume
  ended 1 "not yet at 3.2" "$last does not respond to the leader" "on its peer URL (http://$address:2380)"
  assert_no_output "rolled-back members" rolled_back_members
  repair
  # The cluster version changes once the leader can query the member again. Until then, apply has something to wait for.
  run_expect 0 quorate apply -auto-approve -var release=3.2.32
  assert_no_changes 3.2.32
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
start_lab 3
lab_etcd 3.1.20 --config flags
make_rules
started=$(each_lab_host unit_started)
# shellcheck disable=SC2153 # from etcd.env
start_writer network "$ENDPOINTS" "${WRITER_TLS[@]}"
log "accounts"
accounts
nothing_was_started accounts
log "banners, rc files and locales from here on"
each_lab_host noise
each_lab_host is_noisy
use_lab_spec network adopt
sed -i 's/    soak = "1s"/    soak = "1s"\n    gate_timeout = "8s"\n    version_timeout = "15s"/; s/rollout { soak = "1s" }/rollout {\n  soak = "1s"\n  gate_timeout = "8s"\n  version_timeout = "15s"\n}/' "$SPEC"/*.hcl
log "a member partitioned from its peers"
partitioned_from_peers
log "unreachable hosts and ports"
unreachable
log "a cluster version that does not change"
version_that_does_not_move
stop_writer network
