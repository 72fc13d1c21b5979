#!/usr/bin/env bash
# A run is interrupted, the members serve anyway, and the user returns later with the command that finishes the run, one
# that cancels it, or a plan saved earlier. Writes that were acknowledged in the meantime are never discarded without
# approval, and a new, empty cluster never replaces one that may have served.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support interrupted
accept revisions-go-back

now=(-auto-approve -var release=3.2.32)
has_all() { for key in "$@"; do has "$key" || fail "$key is missing"; done; }
refused_by() { # RULE ARGS...
  local rule=$1
  shift
  run_expect 1 quorate "$@"
  assert_contains "$OUT$ERR" "$rule"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 2.2.5 2.3.8 3.1.20 3.2.32

log "a creation is interrupted after starting the members, and then their disks disappear"
use_process_spec made 'soak = "0s"'
run_expect 0 quorate plan -out="$WORK/create.plan" -var release=3.2.32
killed_at "$(entry_of outcome start-together)" 1 apply "${now[@]}"
wait_for 60 "a write succeeds" put first
kill_all
mkdir "$WORK/unmounted"
mv "$SPEC"/members/m? "$WORK/unmounted"
refused_by created-once apply "${now[@]}"
refused_by created-once apply "$WORK/create.plan"
mv "$WORK"/unmounted/m? "$SPEC/members"
run_expect 0 quorate apply "${now[@]}"
has_all first

log "a restore is interrupted with all data in place, the members accept writes, and it is finished"
run_expect 0 quorate backup -var release=3.2.32
backup=$(find "$SPEC/.quorate/backups" -mindepth 1 -maxdepth 1 -name '2*' -printf '%f\n')
killed_at "$(entry_of outcome replace-data)" 3 restore "${now[@]}" "$backup"
start_all
wait_for 60 "a write succeeds" put restored
kill_all
run_expect 0 quorate restore "${now[@]}" "$backup"
has_all first restored
"$TESTS/cluster/stop" "$SPEC"

log "a rollback is canceled by a plan that was saved before data was replaced"
use_process_spec back 'soak = "0s"'
apply 3.1.20
put before >/dev/null
apply 3.2.32
put after >/dev/null
kill_all
killed_when_marked rollback -points -to=3.1.20 "${now[@]}"
run_expect 0 quorate plan -rollback -cancel -out="$WORK/cancel.plan" -var release=3.2.32
killed_at "$(entry_of outcome replace-data)" 1 rollback "${now[@]}"
refused_by "has already replaced the data of some members" apply "$WORK/cancel.plan"

log "the same after a restore was started instead"
backup=$(find "$SPEC/.quorate/backups" -mindepth 1 -maxdepth 1 -name '2*' -printf '%f\n')
killed_when_marked restore -from-scratch "${now[@]}" "$backup"
refused_by replacement-under-way rollback -cancel "${now[@]}"
run_expect 0 quorate restore "${now[@]}" "$backup"
has_all before

log "a rollback is finished while the hosts start their members"
"$TESTS/cluster/stop" "$SPEC"
use_process_spec late 'soak = "0s"'
apply 3.1.20
apply 3.2.32
killed_when_marked rollback -points -to=3.1.20 "${now[@]}"
in_background rollback "${now[@]}"
journal_reaches "$RUN" 1 "$(entry_of intent ready-data)"
kill -STOP "$RUN"
start_all
wait_for 60 "a write succeeds" put meanwhile
kill -CONT "$RUN"
run_ended 1
assert_contains "$(cat "$WORK/run")" "are now running, and may have accepted writes since"
has_all meanwhile
"$TESTS/cluster/stop" "$SPEC"

log "2.x with a separate WAL directory, which is the only evidence of new writes"
use_process_spec logs 'soak = "0s"' 'settings = { wal-dir = "wal" }' 'v2_settle = "1s"'
apply 2.2.5
apply 2.3.8
killed_when_marked rollback -points -to=2.2.5 -auto-approve -var release=2.3.8
start_all
wait_for 60 "a write succeeds" curl -fsS -m 3 -X PUT -d value=x "$(endpoint m1)/v2/keys/since"
kill_all
refused_by served-meanwhile rollback -auto-approve -var release=2.3.8
