#!/usr/bin/env bash
# Tests the hosts that need no root: an sshd run by the user, and clusters of plain processes, also with TLS. Both must
# stop without leaving anything behind.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

log "sshd on loopback"
start_sshd hosts h1 h2
ssh_h() { ssh -F "$WORK/hosts/ssh_config" -o BatchMode=yes "$@" </dev/null; }
assert_eq "$(ssh_h h2 id -un)" "$(id -un)" user
# shellcheck disable=SC2016 # the remote shell expands it
assert_eq "$(ssh_h h1 'echo "$SSH_CONNECTION"' | cut -d' ' -f4)" "$(cat "$WORK/hosts/port")" port
# A wrong host key is rejected, which shows that known_hosts is checked.
sed -i 's/ssh-ed25519 .*/ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA/' \
  "$WORK/hosts/known_hosts"
run_expect 255 ssh_h h1 true
pid=$(cat "$WORK/hosts/pid")
"$TESTS/sshd/stop" "$WORK/hosts"
wait_for 5 "sshd has exited" test ! -e "/proc/$pid"

log "cluster with TLS"
start_cluster secure 3.2.32 --tls --set snapshot-count=1000
pki=$WORK/secure/pki
start_writer w "$(cat "$WORK/secure/endpoints")" --ca "$pki/ca.crt" --cert "$pki/client.crt" --key "$pki/client.key"
stop_writer w
# A client without a certificate is rejected.
run_expect 3 "$WRITER" --endpoints "$(cat "$WORK/secure/endpoints")" --api v3 --ca "$pki/ca.crt" \
  --duration 1 --read-back-seconds 1
"$TESTS/cluster/stop" "$WORK/secure"
for member in m1 m2 m3; do
  pid=$("$TESTS/cluster/member" "$WORK/secure" "$member" pid)
  # A zombie has no executable either.
  assert_fails 1 "$member is still running" readlink "/proc/${pid:?}/exe"
done
