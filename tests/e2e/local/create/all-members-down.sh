#!/usr/bin/env bash
# No member is serving. A creation that failed on a mistake in the spec resumes once that is fixed, and members on two
# patch versions are started unchanged. Also, an endpoint with no listener is not confused with another one.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.16 3.5.37
log "a creation with a mistake in the spec"
use_process_spec made 'soak = "0s"' 'verify = "hash"'
run_expect 1 quorate apply -auto-approve -var release=3.5.37 -var 'settings={ cipher-suites = "AES" }'
assert_contains "$(sed -n '/^Failed/,$p' "$WORK/OUT")" 'unexpected TLS cipher suite'
apply 3.5.37
at_version 3.5.37

log "members on two patch versions, all down"
use_process_spec patches 'soak = "0s"' 'verify = "hash"'
apply 3.5.16
etcdctl3 put before yes >/dev/null
in_background apply -auto-approve -var release=3.5.37
journal_reaches "$RUN" 1 "$(entry_of intent stop)"
kill -INT "$RUN"
run_ended 130
for member in m1 m2 m3; do stop_manually "$member" KILL; done
run_expect 0 quorate apply -auto-approve -var release=3.5.37
assert_contains "$OUT" "All members are started unchanged"
apply 3.5.37
at_version 3.5.37
assert_eq "$(etcdctl3 get before --print-value-only)" yes "the key written earlier"

log "an endpoint with no listener"
port=$("$TESTS/tools/free-ports" 1)
run_expect 1 "$QUORATE" import "http://127.0.0.1:$port"
assert_contains "$ERR" "no etcd serves clients on port $port"
