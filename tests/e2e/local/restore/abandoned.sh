#!/usr/bin/env bash
# A restore that is given up leaves nothing stranded: one whose members do not start is undone, and Ctrl-C ends a transfer.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support restore maintenance

# last_cure VERSION: prints the steps of the last cure that `status` offers.
last_cure() {
  run_expect 2 quorate status -json -var "release=$1"
  jq -r '[.status.causes[0].cures[-1].steps[] | .action // .args[0]] | join(" ")' <<<"$OUT"
}

# break_members_during_restore VERSION: restores $BACKUP, and m2 and m3 get a bad option once they are stopped.
break_members_during_restore() {
  in_background restore -auto-approve -var "release=$1" "$BACKUP"
  journal_reaches "$RUN" 1 "$(entry_of outcome stop-all)"
  kill -STOP "$RUN"
  echo --no-such-option | tee -a "$SPEC"/members/m[23]/args >/dev/null
  kill -CONT "$RUN"
  run_ended 1
  assert_output "read-log restore" "the advice after the failure" last_cure "$1"
  sed -i /no-such-option/d "$SPEC"/members/m[23]/args
}

# is_undone VERSION
is_undone() {
  run_expect 0 quorate rollback -undo-restore -auto-approve -accept=revisions-go-back -accept=locks-go-back -var "release=$1"
  at_version "$1"
  assert_matches_backup "$latest" -
  no_markers
  assert_no_changes "$1"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
use_process_spec abandoned 'release = "3.5.37"' 'soak = "0s"' 'verify = "hash"' 'ready_timeout = "20s"'
run_expect 0 quorate apply -auto-approve
put_data_v3
backup_now 3.5.37
write_after_v3
latest=$(own_v3 m1)

log "a restore that cannot finish ends, and says how to get the previous data back"
break_members_during_restore 3.5.37
assert_contains "$(<"$WORK/run")" "-undo-restore"
is_undone 3.5.37

log "Ctrl-C ends a transfer at once, and clean removes what it has staged"
before=$(running)
in_background restore -auto-approve "$BACKUP"
journal_reaches "$RUN" 1 "$(entry_of intent lay-restored)"
kill -INT "$RUN"
run_ended 130
assert_output left-off "the outcome of the transfer" jq -r 'select(.entry == "outcome" and .effect.effect == "lay-restored") | .result.result' "$(journal)"
assert_output "$before" "the processes" running
wait_for 30 "the host scripts have exited" scripts_exited
run=$(basename "$(dirname "$(journal)")")
mkdir -p "$SPEC/members/m1/data.quorate-in-$run/member"
run_expect 0 quorate clean -auto-approve
no_markers

log "a member that serves its own data fails the final comparison"
kill_at intent compare-restored restore "$BACKUP"
for member in m1 m2 m3; do stop_manually "$member"; done
run=$(basename "$(dirname "$(journal)")")
for member in m1 m2 m3; do
  data=$SPEC/members/$member/data
  mv "$data" "$WORK/restored-$member"
  cp -a "$data.quorate-replaced-$run" "$data"
  cp -a "$WORK/restored-$member/member/quorate-put-in-place" "$data/member/"
  start_manually "$member"
done
wait_for 30 "m1 responds" responds m1
run_expect 1 quorate restore -auto-approve "$BACKUP"
assert_contains "$OUT$ERR" "still serves its previous data"
is_undone 3.5.37

log "an undo also brings the binary back, and finishes after an interruption"
apply 3.6.18
break_members_during_restore 3.5.37
previous=$SPEC/members/m2/data.quorate-replaced-$(basename "$(dirname "$(journal)")")
mv "$previous" "$WORK/previous"
run_expect 1 quorate rollback -undo-restore -auto-approve -accept=revisions-go-back -accept=locks-go-back -var release=3.6.18
assert_contains "$ERR" "the previous data of m2 is no longer"
mv "$WORK/previous" "$previous"
kill_at outcome revert-data rollback -undo-restore -var release=3.6.18
run_expect 2 quorate status -var release=3.6.18
assert_contains "$OUT" "rollback -undo-restore"
is_undone 3.6.18
