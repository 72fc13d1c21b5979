#!/usr/bin/env bash
# Moves the data and the WAL of plain processes under a writing client. A run that is killed at any effect is finished or reverted.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support members interrupted

declare_dirs() { printf 'data_dirs = { %s }\nsettings = { %s }\n' "$1" "${2-}" >"$SPEC/dirs.auto.hclvars"; }
converge() {
  run_expect 0 quorate apply -auto-approve
  assert_no_changes 3.5.37
}
assert_open() { assert_contains "$(readlink "/proc/$(pid_of "$1")/fd/"* || true)" "$2"; }

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
use_members_spec moves 3.5.37
converge
start_writer moves "$(endpoints)"
home=$SPEC/members/m1/data new="$WORK/a disk/m1"

log "the data of one member moves, with its modes"
chmod 750 "$home/member"
other=$(pid_of m2)
declare_dirs "m1 = \"$new\""
run_expect 0 quorate plan -out="$WORK/move.plan"
run_expect 0 quorate apply "$WORK/move.plan"
assert_no_changes 3.5.37
assert_open m1 "$new/member/snap/db"
assert_eq "$(stat -c %a "$new" "$new/member" | xargs)" "700 750"
assert_no_file "$home/member"
assert_file "$(echo "$home".quorate-moved-*/member/snap/db)"
assert_eq "$(pid_of m2)" "$other" "the pid of a member that stays"

log "another member's directory is refused"
declare_dirs "m1 = \"$SPEC/members/m2/data\""
run_expect 1 quorate plan
assert_contains "$ERR" "in use by process $other"

log "without the attribute it moves back, although the run is killed"
declare_dirs ""
killed_at "$(entry_of outcome rewrite-settings)" 1 apply -auto-approve
converge
assert_open m1 "$home/member/snap/db"
assert_no_file "$new/member"
stop_writer moves

start_writer kills "$(endpoints)"
for effect in prepare-moves stop copy-data-dir rewrite-settings start; do
  log "killed at $effect, and then reverted"
  declare_dirs "m1 = \"$new\""
  killed_at "$(entry_of intent "$effect")" 1 apply -auto-approve
  declare_dirs ""
  converge
  assert_open m1 "$home/member/snap/db"
  [[ ! -e $new ]] || assert_no_output "what is left at the target" ls -A "$new"
done

log "a member that was started on its old data after the copy does not get that copy"
declare_dirs "m1 = \"$new\""
killed_at "$(entry_of intent copy-data-dir)" 1 apply -auto-approve
start_all
wait_for 30 "m1 serves" responds m1
converge
assert_open m1 "$new/member/snap/db"

log "the WAL and the data move in one apply, and back"
declare_dirs "" 'wal-dir = "log-disk/wal"'
converge
assert_open m1 "$home/member/snap/db"
assert_open m3 "$SPEC/members/m3/log-disk/wal/"
assert_no_file "$home/member/wal"
declare_dirs ""
converge
assert_open m1 "$home/member/wal/"
stop_writer kills
run_expect 0 quorate clean -auto-approve -include-rollback
assert_no_output "old data after clean" find "$WORK" -name '*.quorate-moved-*'
