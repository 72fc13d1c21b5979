#!/usr/bin/env bash
# `maintain` keeps what a run owes, yields to pauses, vetoes and reservations, and notifies of its jobs.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance unattended pages

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
use_process_spec owed 'release = "3.5.37"' 'soak = "0s"' 'verify = "hash"'
run_expect 0 quorate apply -auto-approve
start_receiver
# declare_policy FROM TO: the window. Standard input has further blocks.
declare_policy() {
  { printf 'maintenance {\n defrag { min_gain = "3MB" }\n%s\n}\n' "$(window "$1" "$2")" && balancer && echo "$RECEIVERS" && cat; } |
    declare_blocks
}
DAY=86400

log "a failed after_start hook stays on record, and no other member is taken out"
declare_policy "-1 hour" "+2 hours" </dev/null
fragment
touch "$SPEC/broken"
run_expect 1 quorate maintain -auto-approve
out=$(taken_out)
assert_eq "$(wc -w <<<"$out")" 1 "members out of the balancer"
job_notified defrag failed || fail "no notification of the failure: $(<"$WORK/received")"
later $((40 * DAY))
run_expect 2 quorate maintain -auto-approve
assert_eq "$(taken_out)" "$out" "members out of the balancer, 40 days later"
run_expect 2 env -C "$SPEC" "$QUORATE" drift
page_shows how-to/maintain#finish-what-a-run-owes "quorate drift" '/^[0-9]+ checks/,$'
other=$(large_members | cut -d' ' -f1)
run_expect 1 quorate prepare-stop "$other"
assert_contains "$ERR" nothing-owed

log "the turn is finished outside the window"
declare_policy "+3 hours" "+4 hours" </dev/null
rm "$SPEC/broken"
run_expect 0 briefly maintain -auto-approve
page_shows how-to/maintain#finish-what-a-run-owes "quorate maintain -auto-approve"
assert_no_output "members out of the balancer" taken_out
assert_eq "$(large_members | wc -w)" 2 "members left for the window"
job_notified finish applied || fail "no notification of the finished turn: $(<"$WORK/received")"
run_expect 0 quorate drift

log "a pause of the cluster, and of a member"
declare_policy "-1 hour" "+2 hours" </dev/null
left=$(large_members)
run_expect 0 quorate maintain pause -reason="change freeze" -for=2h -json
run_expect 0 quorate maintain -auto-approve
assert_contains "$OUT" "change freeze"
assert_eq "$(large_members)" "$left" "during the pause"
run_expect 0 quorate status -json
assert_eq "$(jq -r '.status.holds[].reason' <<<"$OUT")" "change freeze"
run_expect 0 quorate maintain resume
run_expect 0 quorate maintain pause "$other" -reason=firmware
run_expect 0 quorate status
assert_contains "$OUT" "has paused $other (firmware)"
run_expect 0 quorate maintain -auto-approve
assert_eq "$(large_members)" "$other" "during the pause of $other"
run_expect 0 quorate maintain resume "$other"

log "a reservation says yes to one caller, and keeps maintain waiting"
for member in m1 m2 m3; do
  (! quorate prepare-stop -reserve=10m -wait=4s "$member" >/dev/null 2>&1 || touch "$WORK/granted-$member") &
  callers+=($!)
done
wait "${callers[@]}"
granted=$(cd "$WORK" && echo granted-*)
assert_eq "$(wc -w <<<"$granted") ${granted:0:9}" "1 granted-m" "callers that got a yes"
run_expect 0 quorate maintain -auto-approve
assert_contains "$OUT" "has reserved the stop"
assert_eq "$(large_members)" "$other" "during the reservation"
run_expect 0 quorate prepare-stop -release "${granted#granted-}"

log "a hook vetoes the job before anything changes"
controller_hook before_job "echo a deployment is running; exit \$(cat answer)" | declare_policy "-1 hour" "+2 hours"
runs=$(journals)
echo 1 >"$SPEC/answer"
run_expect 0 quorate maintain -auto-approve
assert_contains "$OUT" "has vetoed the job: a deployment is running"
echo 127 >"$SPEC/answer"
run_expect 1 quorate maintain -auto-approve
job_notified defrag refused || fail "no notification of the refusal: $(<"$WORK/received")"
assert_eq "$(journals) $(large_members)" "$runs $other" "runs and fragmented members after the vetoes"

log "a failed job stays on record until it is dismissed"
controller_hook before_stop "test ! -e no-drain" | declare_policy "-1 hour" "+2 hours"
touch "$SPEC/no-drain"
run_expect 1 quorate maintain -auto-approve
rm "$SPEC/no-drain"
later $((80 * DAY))
run_expect 2 quorate maintain -auto-approve
assert_eq "$(taken_out):$(large_members)" ":$other" "members out of the balancer, and fragmented"
run_expect 0 briefly maintain dismiss
page_shows how-to/maintain#finish-what-a-run-owes "quorate maintain dismiss"
run_expect 0 quorate drift
run_expect 0 quorate maintain -auto-approve
assert_no_output "members with a large database" large_members
job_notified defrag applied || fail "no notification of the finished job: $(<"$WORK/received")"
assert_no_overlap

log "a pause during a run is honored before the next member"
fragment
controller_hook after_start "$QUORATE maintain pause -reason=incident" | declare_policy "-1 hour" "+2 hours"
run_expect 0 quorate maintain -auto-approve
assert_eq "$(taken_out):$(large_members | wc -w)" ":2" "members out of the balancer, and fragmented"
run_expect 0 quorate drift
run_expect 0 quorate maintain resume

log "the backups of runs leave the scheduled ones alone"
declare_policy "-1 hour" "+2 hours" </dev/null
set_variable keep 2
for _ in 1 2; do
  run_expect 0 quorate backup -json
  scheduled+=("$(jq -r 'select(.type == "backup").backup.id' <<<"$OUT")")
done
for _ in 1 2 3; do run_expect 0 quorate defrag -auto-approve; done
for id in "${scheduled[@]}"; do assert_file "$SPEC/.quorate/backups/$id/manifest.json"; done
assert_eq "$(find "$SPEC/.quorate/backups" -name manifest.json | wc -l)" 4 backups

log "a person has the turn of their own failed run finished"
touch "$SPEC/broken"
run_expect 1 quorate restart -auto-approve
rm "$SPEC/broken"
run_expect 2 quorate maintain -auto-approve
run_expect 0 "$TESTS/tools/on-a-terminal" $'yes\n' "$QUORATE" -chdir="$SPEC" maintain
assert_no_output "members out of the balancer" taken_out

log "a damaged journal holds maintenance back only until it is dismissed"
run_expect 0 quorate defrag -auto-approve
sed -i '2s/^./#/' "$(find "$SPEC/.quorate/runs" -name 'journal*' | sort | tail -n 1)"
run_expect 2 quorate maintain -auto-approve
run_expect 0 quorate maintain dismiss
run_expect 0 quorate maintain -auto-approve

log "a killed turn is finished a week later, also after the cluster was renamed"
fragment
controller_hook before_stop "touch draining; while [ -e draining ] && [ ! -e drained ]; do sleep 0.1; done" | declare_policy "-1 hour" "+2 hours"
in_background maintain -auto-approve
is_out() { [[ -n $(taken_out) ]]; }
wait_for 60 "the last hook runs" test -e "$SPEC/draining"
kill -KILL "$RUN"
run_ended 137
run_expect 2 quorate maintain -auto-approve
assert_contains "$OUT" "a hook of the killed run may still be at work"
is_out || fail "the turn was finished while its hook could still run"
touch "$SPEC/drained"
later $((87 * DAY + 5 * 3600))
sed -i 's/^cluster "test"/cluster "renamed"/' "$SPEC/cluster.hcl"
run_expect 0 quorate state mv test renamed
run_expect 0 quorate maintain -auto-approve
assert_eq "$(taken_out):$(large_members)" ":m1 m2 m3" "members out of the balancer, and fragmented"
