#!/usr/bin/env bash
# Runs the upgrades of both etcd guides over real SSH, as the calling user and with an ssh config. Quorate creates
# clusters of plain processes and upgrades them under a writing client.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

# roll NAME FROM TO: creates a cluster at FROM and upgrades it to TO.
roll() {
  local name=$1 from=$2 to=$3
  use_spec "$name" process-ssh < <(
    process_variables "ssh_config = \"$WORK/sshd/ssh_config\"" "dir = \"$WORK/on hosts/$name\""
  )
  MEMBERS="$WORK/on hosts/$name"
  on_exit "$TESTS/cluster/stop" "$MEMBERS"
  apply "$from"
  put_data_v2 "$(endpoint m1)"
  local v2
  v2=$(data_v2 "$(endpoint m2)")
  start_writer "$name" "$(endpoints)"
  apply "$to"
  stop_writer "$name"
  assert_eq "$(data_v2 "$(endpoint m2)")" "$v2" "v2 data"
  local member
  for member in m1 m2 m3; do
    assert_contains "$(curl -fsS -m 2 "$(endpoint "$member")/version")" "\"etcdserver\":\"$to\""
  done
  # No ssh master connection or socket is left behind.
  wait_for 5 "quorate's ssh processes have exited" no_masters
  assert_no_output "sockets left" find "$SPEC/.quorate" -type s
}
no_masters() { exits_with 1 pgrep -u "$(id -u)" -f "ssh.*$SPEC/.quorate"; }

"$TESTS/fixtures/release-dir" "$RELEASES" 2.1.1 2.2.5 3.1.20 3.2.32
start_sshd sshd m1 m2 m3
log "3.1.20 -> 3.2.32"
roll ssh31 3.1.20 3.2.32
log "2.1.1 -> 2.2.5"
roll ssh21 2.1.1 2.2.5
