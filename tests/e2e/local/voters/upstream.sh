#!/usr/bin/env bash
# The reproduction with etcd alone shows stale voters on the version that modules/etcd names, and on no other.
# suite: nightly
# needs: root
. "$(dirname "$0")/../../../prelude.sh"

reproduce() { unshare --net sh -c 'ip link set lo up && exec "$@"' sh "$TESTS/upstream/stale-voters.sh" "$("$TESTS/fixtures/get" "$1")"; }

run_expect 1 reproduce 3.6.18
assert_contains "$OUT" "the other two take no write"
run_expect 0 reproduce 3.7.5
