#!/usr/bin/env bash
# k3s keeps its bootstrap data in an external etcd too, encrypted with a token that no member's host has.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
use_process_spec k3s 'release = "3.5.37"'
without_backup_block
apply 3.5.37
etcdctl3 put /registry/namespaces/default namespace
run_expect 0 quorate backup
run_expect 0 quorate drift
assert_not_contains "$OUT" "server token"

etcdctl3 put /bootstrap/0123456789ab encrypted
run_expect 0 quorate backup
run_expect 0 quorate drift
assert_contains "$OUT" "lacks the server token of k3s"
