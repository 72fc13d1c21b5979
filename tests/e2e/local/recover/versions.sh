#!/usr/bin/env bash
# Recovers from a running survivor on each minor version, with authentication.
# suite: nightly 3.4.23
# suite: nightly 3.5.37
# suite: nightly 3.6.18
# suite: nightly 3.7.5
. "$(dirname "$0")/../../../prelude.sh"
use_support members recover

for release in "$@"; do
  log "$release"
  "$TESTS/fixtures/release-dir" "$RELEASES" "$release"
  use_members_spec "v$release" "$release"
  unset ETCDCTL_USER
  run_expect 0 quorate apply -auto-approve
  ctl m3 put key "$release"
  ctl m3 user add root:recover-password
  ctl m3 user grant-role root root
  ctl m3 auth enable
  export ETCDCTL_USER=root:recover-password
  sed -i 's/^  connection "local" {}/&\n  client {\n    user     = "root"\n    password = "recover-password"\n  }/' "$SPEC"/*.hcl
  lose_data m1 m2
  run_expect 0 quorate recover -auto-approve
  note_done "$release: "
  is_recovered key "$release"
  "$TESTS/cluster/stop" "$SPEC"
done

# The survivor's WAL does not record its last write as committed, but its database has it.
log "3.4.23, after all members were killed"
"$TESTS/fixtures/release-dir" "$RELEASES" 3.4.23
use_members_spec crashed 3.4.23
unset ETCDCTL_USER
run_expect 0 quorate apply -auto-approve
ctl m1 put key unconfirmed
wait_for 20 "the write is in the database" grep -q unconfirmed "$SPEC/members/m1/data/member/snap/db"
stop_manually m1 KILL
lose_data m2 m3
run_expect 0 quorate recover -auto-approve
is_recovered key unconfirmed
