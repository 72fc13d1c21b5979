#!/usr/bin/env bash
# Runs tls.sh and tests/real/security/users.sh on the other minor versions.
# suite: full
# runs: alone
# shellcheck source=tests/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../lib.sh"

# A race in 3.4.23 can give its plain listener to the TLS server, which rightly stops the run. It nearly always does on a busy
# machine. Only that failure is retried.
turn_on_tls() {
  local try
  for try in 1 2 3 4; do
    "$TESTS/real/urls/tls.sh" "$1" 2>&1 | tee "$WORK/tls" && return
    [[ $1 == 3.4.23 ]] || break
    grep -q "grpc: Server.Serve failed to complete" "$WORK/tls" || break
    echo "note: $1 lost its plain listener in try $try"
  done
  fail "tls.sh on $1"
}

for version in 3.4.23 3.6.14 3.7.1; do
  log "$version"
  turn_on_tls "$version"
  "$TESTS/real/security/users.sh" "$version"
done
