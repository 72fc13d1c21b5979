#!/usr/bin/env bash
# A creation fails on a mistake in the spec. Once that is fixed, the next apply recreates the members and contacts them
# at their new addresses.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
use_process_spec retry 'soak = "0s"' 'ready_timeout = "5s"'

log "an address that this machine does not have"
sed -i 's|http://127.0.0.1:|http://192.0.2.7:|' "$SPEC"/*.hcl
assert_contains "$(cat "$SPEC"/*.hcl)" 192.0.2.7
run_expect 1 quorate apply -auto-approve -accept=open-to-network -var release=3.5.37
assert_contains "$OUT" "exits at startup"

log "the correct address"
sed -i 's|http://192.0.2.7:|http://127.0.0.1:|' "$SPEC"/*.hcl
apply 3.5.37
wait_for 10 "m1 responds" responds m1
