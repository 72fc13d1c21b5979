#!/usr/bin/env bash
# Restarts a cluster under writing clients, prepares stops, and clears a NOSPACE alarm by compacting and defragmenting.
# suite: default
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance pages

"$TESTS/fixtures/release-dir" "$RELEASES" 3.6.18
use_process_spec basic 'release = "3.6.18"' 'soak = "0s"' 'verify = "hash"' 'settings = { quota-backend-bytes = "8Mi" }'
run_expect 0 quorate apply -auto-approve

log "without approval, only the plan is shown"
before=$(running)
run_expect 1 quorate restart
assert_eq "$(running)" "$before" processes

log restart
start_writer restart "$(endpoints)" --api v3
run_expect 0 quorate restart -auto-approve
stop_writer restart
note_done "restart: "
assert_leader_last stop
assert_all_changed "$before" "processes that were not restarted" running

log prepare-stop
leads() { curl -fsS "$(endpoint "$1")/metrics" | grep -x 'etcd_server_is_leader 1' >/dev/null; }
for member in m1 m2 m3; do if leads "$member"; then leader=$member; else follower=$member; fi; done
run_expect 0 quorate prepare-stop "$leader"
page_shows how-to/hooks#stop-a-member-with-another-tool "quorate prepare-stop $leader"
assert_contains "$(curl -fsS "$(endpoint "$leader")/metrics" | grep ^etcd_server_is_leader)" "etcd_server_is_leader 0"
run_expect 1 quorate prepare-stop "$follower"
assert_contains "$ERR" "(not-reserved)"
stop_manually "$leader"
run_expect 1 quorate prepare-stop "$follower"
run_expect 0 quorate prepare-stop -json "$leader"
quorate prepare-stop -wait=2m "$follower" >"$WORK/waiting" 2>&1 &
waiting=$!
on_exit stop_child "$waiting"
wait_for 30 "prepare-stop says why it waits" grep -q "cannot stop yet" "$WORK/waiting"
start_manually "$leader"
wait "$waiting" || fail "$(cat "$WORK/waiting")"
responds "$leader" || fail "prepare-stop did not wait for $leader"
run_expect 0 quorate prepare-stop -release "$follower"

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
