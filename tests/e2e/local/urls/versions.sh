#!/usr/bin/env bash
# Runs tls.sh and tests/e2e/local/security/users.sh on a sample of the other minor versions.
# suite: sampled
# runs: first
. "$(dirname "$0")/../../../prelude.sh"

for version in $(sample 3.7.5 3.6.18 3.4.23); do
  log "$version"
  # shared-port.sh covers TLS on 3.4.23.
  [[ $version == 3.4.23 ]] || "$TESTS/e2e/local/urls/tls.sh" "$version"
  "$TESTS/e2e/local/security/users.sh" "$version"
done
