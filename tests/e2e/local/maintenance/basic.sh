#!/usr/bin/env bash
# Restarts a cluster under writing clients, and clears a NOSPACE alarm by compacting and defragmenting.
# shellcheck source=tests/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../../lib.sh"
# shellcheck source=tests/support/lib.sh
. "$TESTS/support/lib.sh"
# shellcheck source=tests/support/maintenance.sh
. "$TESTS/support/maintenance.sh"

"$TESTS/fixtures/release-dir" "$RELEASES" 3.6.18
use_process_spec basic 'release = "3.6.18"' 'soak = "0s"' 'verify = "hash"' 'settings = { quota-backend-bytes = "8Mi" }'
run_expect 0 quorate apply -auto-approve

log "without approval, only the plan is shown"
before=$(running)
run_expect 1 quorate restart
assert_contains "$OUT" "3 members to restart"
assert_eq "$(running)" "$before" processes

log restart
start_writer restart "$(endpoints)" --api v3
run_expect 0 quorate restart -auto-approve
stop_writer restart
note_done "restart: "
assert_leader_last stop
assert_eq "$(comm -12 <(sort <<<"$before") <(running | sort))" "" "processes that were not restarted"

log defrag
fill_quota
before=$(running)
run_expect 0 "$QUORATE" -chdir="$SPEC" defrag -compact -auto-approve
note_done "defrag: "
assert_leader_last defragment
assert_eq "$(grep -cE 'm[123]: database .* -> ' <<<"$OUT")" 3 "sizes in $OUT"
for member in m1 m2 m3; do
  assert_at_most "$(stat -c %s "$SPEC/members/$member/data/member/snap/db")" 4000000 "the database of $member"
done
assert_eq "$(running)" "$before" processes
assert_writable
run_expect 0 quorate drift
