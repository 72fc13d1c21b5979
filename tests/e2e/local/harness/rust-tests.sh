#!/usr/bin/env bash
# Runs the Rust tests that need real etcd: the client against 2.1 to 3.8, backups under a writing client, observations
# of real clusters, and members of the process runtime. They also check that each binary accepts the options, serves the
# calls and rejects the newer data that modules/etcd lists.
# suite: full
set -euo pipefail
. "$(dirname "$0")/../../../prelude.sh"

versions=(2.1.1 2.2.5 2.3.8 3.0.17 3.1.20 3.2.32 3.3.27 3.4.23 3.5.33 3.6.14 3.7.1 3.8.0-alpha.0)
mkdir "$WORK/etcd"
for version in "${versions[@]}"; do
  ln -s "$("$TESTS/fixtures/get" "$version")" "$WORK/etcd/$version"
done
cd "$REPO"
export QUORATE_TEST_ETCD=$WORK/etcd
needs=("needs etcd")
if unshare -n true 2>/dev/null || unshare -r -n true 2>/dev/null; then
  needs+=("needs etcd and a network namespace")
else
  echo "note: skipped the tests that need a network namespace"
fi
"$TESTS/tools/ignored-tests" "${needs[@]}" >"$WORK/names"
mapfile -t names <"$WORK/names"
"${QUORATE_CARGO:-cargo}" test --locked --lib -- --nocapture --ignored --exact "${names[@]}" >"$WORK/log" 2>&1 ||
  fail "$(grep -E '^test .*FAILED|panicked|^failures' -A3 "$WORK/log" | tail -n 60)"
log "$(grep '^test result' "$WORK/log")"
