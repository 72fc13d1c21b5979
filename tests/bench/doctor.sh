#!/usr/bin/env bash
# Measures how long `doctor` takes to analyze a snapshot, beside sha256sum of the same file.
#
#   tests/bench/doctor.sh [KEYS [RUNS]]      defaults: 1000000 keys of 900 bytes, and 3
#
# The time is that of the whole command, which also verifies the snapshot's checksum and observes the cluster twice.
QUORATE_PROFILE=${QUORATE_PROFILE:-release}
. "$(dirname "$0")/../prelude.sh"
use_support members

keys=${1:-1000000} rounds=${2:-3}
. "$TESTS/bench/lib.sh"
[[ -x /usr/bin/time ]] || fail "needs GNU time"

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.33
use_members_spec large 3.5.33 'settings = { max-txn-ops = "1000", quota-backend-bytes = "8000000000" }'
declare_members m1
run_expect 0 quorate apply -auto-approve
etcdctl=("$("$TESTS/fixtures/get" 3.5.33)/etcdctl" --endpoints "$(endpoint m1)" --command-timeout 5m)
for ((first = 0; first < keys; first += 1000)); do
  awk -v first="$first" 'BEGIN {
    print ""
    for (n = first; n < first + 1000; n++) printf "put /registry/kind%d/team-%d/object-%d %0900d\n", n % 40, n % 50, n, n
    print "\n"
  }' | "${etcdctl[@]}" txn >/dev/null
done
"${etcdctl[@]}" snapshot save "$WORK/snapshot.db" >/dev/null 2>&1
# The cluster that is observed is a small one, so that hashing its data does not count.
"$TESTS/cluster/stop" "$SPEC"
use_members_spec small 3.5.33
run_expect 0 quorate apply -auto-approve

echo "a snapshot of $(($(stat -c %s "$WORK/snapshot.db") / 1048576)) MB"
for ((round = 0; round < rounds; round++)); do
  /usr/bin/time -f 'sha256sum %e s' sha256sum "$WORK/snapshot.db" >/dev/null
  /usr/bin/time -q -f 'doctor    %e s, %M KB' "$QUORATE" -chdir="$SPEC" doctor -for=0s -json "-backup=$WORK/snapshot.db" >"$WORK/report" || true
  assert_eq "$(json "$WORK/report" .doctor.keys.total.keys)" "$keys" "keys"
done
