#!/usr/bin/env bash
# The README's first command works as described, honors --keep, and leaves nothing behind, even when it is interrupted.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"

export QUORATE_BUILD=$BUILD TMPDIR=$WORK
quickstart=$REPO/examples/quickstart/run

left_behind() { find "$WORK" -maxdepth 1 -name 'quorate-quickstart.*'; }
its_processes() { find /proc -maxdepth 2 -path '/proc/[0-9]*' -name exe -lname "$WORK/*" 2>/dev/null || true; }

log "a full run"
run_expect 0 "$quickstart"
assert_contains "$OUT" "cluster quickstart is created at 3.1.20"
assert_contains "$OUT" "cluster quickstart is at 3.2.32"
assert_contains "$OUT" "m3 (replaced)"
assert_contains "$OUT" " 0 lost, "
assert_contains "$OUT" " 0 stale; "
assert_contains "$OUT" "all 100 keys are present"
assert_contains "$OUT" "No changes."
assert_no_output "left behind" left_behind
assert_no_output "still running" its_processes
sed -n 's/^writer (/&/p' "$WORK/OUT"
seconds=$(sed -n 's/^== Done in \([0-9]*\) s.*/\1/p' "$WORK/OUT")
echo "note: quickstart took $seconds s, excluding the build"

log "interrupted during the upgrade"
"$quickstart" >"$WORK/stopped" 2>&1 </dev/null &
pid=$!
on_exit stop_child "$pid"
wait_for 120 "the upgrade" grep -q '^\$ quorate apply upgrade.plan' "$WORK/stopped"
# Ctrl-C in a terminal also signals the foreground program.
kill -TERM "$pid"
pkill -TERM -P "$pid" -x quorate || true
status=0
wait "$pid" || status=$?
assert_eq "$status" 143 "exit status"
assert_no_output "left behind" left_behind
assert_no_output "still running" its_processes

log "kept, then removed"
run_expect 0 "$quickstart" --keep
dir=$(sed -n 's/^== Kept in //p' "$WORK/OUT")
assert_file "$dir/cluster.hcl"
run_expect 0 "$QUORATE" -chdir="$dir" plan -detailed-exitcode -var etcd_version=3.2.32
run_expect 0 "$quickstart" --remove "$dir"
assert_no_file "$dir"
assert_no_output "still running" its_processes

log "other directories are never removed"
mkdir "$WORK/mine"
run_expect 1 "$quickstart" --remove "$WORK/mine"
assert_contains "$ERR" "was not created by this quickstart"
assert_file "$WORK/mine"
