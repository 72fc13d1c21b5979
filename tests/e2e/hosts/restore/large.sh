#!/usr/bin/env bash
# A large snapshot is test-restored while the host receives it, and is compressed on a slow link.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support containers
accept data-of-another-cluster

. "$TESTS/bench/data.sh"

bytes_sent() { "${IN_NET[@]}" tc -s -j qdisc show dev br0 | jq '.[0].bytes'; }

make_snapshot 3.5.37 40 kubernetes
"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
start_lab 1
lab_etcd 3.5.37
import_lab large
add_to_cluster "release { url = \"file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz\" }"
pid=$(on_host h1 pgrep -x etcd)

log "a snapshot with the right checksum, on which etcd does not start"
head -c -32 "$WORK/large.db" | LC_ALL=C sed 's|\x10/registry/health\x10.|\x10/registry/health\x12\x00|' >"$WORK/damaged"
{ cat "$WORK/damaged" && openssl dgst -sha256 -binary "$WORK/damaged"; } >"$WORK/damaged.db"
run_expect 1 quorate restore -auto-approve "$WORK/damaged.db"
assert_contains "$OUT" "No member stops until a test restore has passed"
assert_contains "$OUT" "failed to unmarshal"
assert_eq "$(on_host h1 pgrep -x etcd)" "$pid" "the member's process"

log "a snapshot with a wrong checksum"
LC_ALL=C sed 's|Burstable|Burstablx|' "$WORK/large.db" >"$WORK/damaged.db"
for option in -auto-approve -dry-run; do
  run_expect 1 quorate restore "$option" "$WORK/damaged.db"
  assert_contains "$OUT$ERR" "does not match the checksum"
done
assert_contains "$OUT$ERR" "reading the backup: 1.0 MB of"
assert_eq "$(on_host h1 pgrep -x etcd)" "$pid" "the member's process"

log "a slow link, and a file that is removed once the host has it"
"${IN_NET[@]}" tc qdisc add dev br0 root tbf rate 80mbit burst 64k latency 50ms
in_background restore -auto-approve "$WORK/large.db"
journal_reaches "$RUN" 1 "$(entry_of intent stop-all)"
rm "$WORK/large.db"
run_ended 0
assert_at_most "$(bytes_sent)" 20000000 "bytes sent"
assert_eq "$(jq -c 'select(.result.detail.members) | .result.detail.v3' "$(journal)")" null "the keys, which equal hashes leave unread"
assert_eq "$(lab_etcdctl get /registry/health --print-value-only)" ok
assert_at_most 1000000000 "$(lab_etcdctl get x -w json | jq .header.revision)" "the bump"
