#!/usr/bin/env bash
# Hosts come back at other addresses: one of three, and then the other two.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance certificates containers urls

start_lab 3
lab_etcd 3.6.18 --config file --user etcd
"$TESTS/fixtures/release-dir" "$RELEASES" 3.6.18
import_lab moved "-release=file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz"
lab_etcdctl put fruit apple >/dev/null
ids=$(member_ids)
has_cause() { { quorate status -json || true; } | jq -e ".status.causes[0].kind == \"$1\""; }

log "one host"
move_host h3
declare_moved h3
wait_for 60 "status names the cause" has_cause address-changed
converge
assert_eq "$(member_ids)" "$ids" "the member IDs"
assert_eq "$(listed peerURLs)" "${ENDPOINTS//2379/2380}" "the peer URLs"

log "a majority"
move_host h1
move_host h2
declare_moved h1 h2
wait_for 60 "status names the cause" has_cause address-changed
run_expect 2 quorate status
assert_contains "$OUT" recover
plan_refused hosts-moved
run_expect 0 quorate recover -auto-approve -accept=quorum-has-data
run_expect 0 quorate plan -detailed-exitcode
assert_eq "$(listed peerURLs)" "${ENDPOINTS//2379/2380}" "the peer URLs"
assert_eq "$(lab_etcdctl get --print-value-only fruit)" apple "the key"
run_expect 0 lab_etcdctl endpoint health
