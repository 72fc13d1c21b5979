#!/usr/bin/env bash
# Runs tls.sh and tests/real/security/users.sh on the other minor versions. On a busy machine, 3.4.23 may lose its HTTP listener at a
# start, which stops the run.
# suite: full
# shellcheck source=tests/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../lib.sh"

for version in 3.4.23 3.6.14 3.7.1; do
  log "$version"
  "$TESTS/real/urls/tls.sh" "$version"
  "$TESTS/real/security/users.sh" "$version"
done
