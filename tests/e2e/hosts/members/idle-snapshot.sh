#!/usr/bin/env bash
# Replaces a member of an idle 3.6 cluster whose log is compacted, so that the learner starts from a raft snapshot that
# no entry follows. It can then reject its own request to publish its name, with "too many requests", until the next
# write. That is a race, so the replacement is repeated.
# suite: nightly
# shellcheck source=tests/matrix/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../../matrix/lib.sh"

entries=13000 rounds=8
LAYOUT=env VERSION=3.6.18 TLS=no-tls AUTH=no-auth

boot_lab systemd "$VERSION"
install_cluster
write_seed
request --parallel --parallel-max 16 --no-progress-meter -d '{"key": "a2V5", "value": "dmFsdWU="}' \
  "$(client_url "$INTACT")/v3/kv/put?[1-$entries]" >/dev/null
import_spec 0 "$(address_of h1)"

failures=0
for ((round = 1; round <= rounds; round++)); do
  log "replacement $round"
  INSTALLED_AT=$EPOCHREALTIME
  if (run_quorate 0 apply -auto-approve -replace=h1); then
    assert_repaired
  else
    failures=$((failures + 1))
    has_logged h1 'too many requests' | sed -n '1p; $p' || true
  fi
  has_logged h1 'applied snapshot' >/dev/null || fail "h1 did not start from a raft snapshot"
done
assert_eq "$failures" 0 "failed replacements of $rounds"
