#!/usr/bin/env bash
# Kills the controller at every possible point, one at a time, on real etcd.
#
#   tests/bench/crash-points.sh [upgrade|rollback|restore] [FIRST [STEP]]
#
# The command is an upgrade from 3.1.20 to 3.2.32, a rollback to rollback points, or a restore, each on three plain
# processes. It gets SIGKILL:
# - on entering each journal sync, which happens before every effect and at the end (strace injects it at the Nth call);
# - after each journal line, as soon as the line appears;
# - halfway through each effect.
#
# The same command is then run again. It must finish with no acknowledged write lost and the same data on all members.
# Every case starts from the same directories. FIRST and STEP select every STEPth point. All points take an hour. Prints
# one line per point, and then the totals.
. "$(dirname "$0")/../prelude.sh"
use_support restore rollback

what=${1:-upgrade} first=${2:-1} step=${3:-1}
command -v strace >/dev/null || fail "needs strace"

# --- Each command, and the check that must pass after it

# shellcheck disable=SC2317 # called by name
upgrade() { run_here apply -auto-approve -var release=3.2.32; }
upgraded() {
  at_version 3.2.32
  assert_keys_present "$HELD_V3"
}
# A run that was killed before writing its marker files needs -points again.
rollback() { run_here rollback -points -accept=revisions-go-back -accept=locks-go-back -auto-approve -var release=3.2.32; }
rolled_back() {
  at_version 3.1.20
  assert_same_data v3
  assert_keys_present "$HELD_V3"
}
restore_backup() { run_here restore -accept=revisions-go-back -accept=locks-go-back -auto-approve -var release=3.1.20 "$BACKUP"; }
restored() {
  at_version 3.1.20
  assert_matches_backup "$HELD_V3" -
}
# Checks that all initial keys are present, ignoring any later ones.
assert_keys_present() {
  local member missing
  for member in m1 m2 m3; do
    missing=$(jq -c --slurpfile held <(echo "$1") '$held[0] - .' <<<"$(own_v3 "$member")")
    assert_eq "$missing" "[]" "missing on $member"
  done
}

# --- The directories that every case starts from

# Stops the cluster and saves its directories.
save() {
  "$TESTS/cluster/stop" "$SPEC"
  rm -rf "$WORK/begin"
  cp -a "$SPEC" "$WORK/begin"
}
reset_cluster() {
  "$TESTS/cluster/stop" "$SPEC"
  rm -rf "$SPEC"
  cp -a "$WORK/begin" "$SPEC"
  local member
  for member in m1 m2 m3; do start_manually "$member"; done
  for member in m1 m2 m3; do wait_for 30 "$member responds" responds "$member"; done
}

prepare() {
  use_process_spec points 'soak = "0s"' 'verify = "hash"'
  apply 3.1.20
  put_data_v3
  HELD_V3=$(own_v3 m1)
  case $what in
    upgrade) command=upgrade check=upgraded ;;
    rollback)
      apply 3.2.32
      command=rollback check=rolled_back
      ;;
    restore)
      backup_now 3.1.20
      write_after_v3
      command=restore_backup check=restored
      ;;
    *) fail "expected upgrade, rollback or restore, got $what" ;;
  esac
  save
}

# --- Crash points

# run_here COMMAND...: runs quorate in the background under $TRACE, and sets $RUN to its pid.
run_here() {
  "${TRACE[@]}" "$QUORATE" -chdir="$SPEC" "$@" >"$WORK/run" 2>&1 </dev/null &
  RUN=$!
  on_exit stop_child "$RUN"
}
TRACE=()
await_end() {
  STATUS=0
  wait "$RUN" 2>/dev/null || STATUS=$?
}
# finished POINT: runs the same command again and checks the result.
finished() {
  wait_for 60 "the host scripts have exited" scripts_exited
  TRACE=()
  "$command"
  await_end
  [[ $STATUS == 0 ]] || fail "$1: the next $command exited with $STATUS: $(tail -n 30 "$WORK/run")"
  "$check"
}

# Only the controller's main thread is traced, so its child processes keep running.
at_each_sync() {
  local number
  for ((number = first; ; number += step)); do
    reset_cluster
    runs_before=$(journals)
    TRACE=(strace -qq -o /dev/null -e trace=fdatasync -e "inject=fdatasync:signal=SIGKILL:when=$number")
    "$command"
    await_end
    [[ $STATUS != 0 ]] || break
    [[ $STATUS == 137 ]] || fail "sync $number: exited with $STATUS: $(tail -n 30 "$WORK/run")"
    echo "$what, at sync $number: $(last_line)"
    finished "sync $number"
    syncs=$((syncs + 1))
  done
}
last_line() {
  if [[ $(journals) -gt $runs_before ]]; then tail -n 1 "$(journal)" | cut -c1-150; else echo "before the journal was created"; fi
}

# Runs the command without killing it. Sets $lines to the length of its journal, and writes each effect's intent line
# and half its duration to $WORK/effects.
uninterrupted_run() {
  # From here on, kill quorate itself and not a tracer.
  TRACE=()
  reset_cluster
  "$command"
  await_end
  [[ $STATUS == 0 ]] || fail "the uninterrupted run failed: $(tail "$WORK/run")"
  "$check"
  lines=$(wc -l <"$(journal)")
  jq -r 'select(.entry == "outcome") | "\(.seq - 1) \(.took_ms / 2000)"' "$(journal)" >"$WORK/effects"
}

# killed_after LINE SECONDS: kills the run SECONDS after it writes that journal line.
killed_after() {
  reset_cluster
  runs_before=$(journals)
  "$command"
  wait_for 90 "the journal exists" started_or_exited "$runs_before"
  journal_reaches "$RUN" "$1"
  [[ $2 == 0 ]] || sleep "$2"
  kill -9 "$RUN" 2>/dev/null || true
  await_end
  echo "$what, $2 s after line $1: $(last_line)"
  finished "line $1"
}

after_each_line() {
  local number
  for ((number = first; number <= lines; number += step)); do
    killed_after "$number" 0
    lines_tried=$((lines_tried + 1))
  done
}

in_the_middle_of_each_effect() {
  local line took count=0
  while read -r line took; do
    count=$((count + 1))
    ((count >= first && (count - first) % step == 0)) || continue
    killed_after "$line" "$took"
    effects=$((effects + 1))
  done <"$WORK/effects"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
prepare
syncs=0 lines_tried=0 effects=0
at_each_sync
uninterrupted_run
after_each_line
in_the_middle_of_each_effect
echo "$what: killed at $syncs journal syncs, after $lines_tried journal lines and during $effects effects; every rerun finished without data loss"
