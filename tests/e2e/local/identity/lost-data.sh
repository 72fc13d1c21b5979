#!/usr/bin/env bash
# A loss that only the change log shows, one that a stopped member can cure, and one without a quorum.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support follow identity

"$TESTS/fixtures/release-dir" "$RELEASES" "$IDENTITY_VERSION"
write_keys() { for number in $(seq "$1"); do m1 put "key$number" value >/dev/null; done; }
count_keys() { m1 get --prefix key -w json | jq .count; }

log "the cluster is emptied, and passes the revision of its only backup"
create_cluster logged prod
start_service recorder -follow
log_reaches 2
write_keys 20
log_reaches 22
start_empty
write_keys 2
log_reaches 3 2
stop_service
run_expect 2 quorate drift -json
moment=$(json "$WORK/OUT" '.drift.causes[0].cures[0].steps[0].args[1]')
assert_contains "$moment" -r22
run_expect 0 quorate restore -auto-approve latest
assert_contains "$OUT" "restore $moment"
assert_eq "$(count_keys)" 20 "keys after the restore"
run_expect 0 quorate plan -detailed-exitcode

log "two of three members start empty, and the third has the data"
use_process_spec three "release = \"$IDENTITY_VERSION\"" 'soak = "0s"'
without_backup_block
run_expect 0 quorate apply -auto-approve
write_keys 20
run_expect 0 quorate drift
for member in m2 m3 m1; do stop_manually "$member" KILL; done
for member in m2 m3; do
  rm -r "$SPEC/members/$member/data/member"
  start_manually "$member"
done
wait_for 20 "m2 serves" responds m2
run_expect 2 quorate status
assert_contains "$OUT" "recover -from=m1"
for member in m2 m3; do stop_manually "$member"; done
run_expect 0 quorate recover -auto-approve -from=m1
assert_eq "$(count_keys)" 20 "keys after the recovery"
run_expect 0 quorate drift

log "all members are emptied, and only one starts again"
use_process_spec emptied "release = \"$IDENTITY_VERSION\"" 'verify = "hash"' 'soak = "0s"'
run_expect 0 quorate apply -auto-approve
write_keys 20
run_expect 0 quorate backup
for member in m1 m2 m3; do
  stop_manually "$member" KILL
  rm -r "$SPEC/members/$member/data/member"
done
start_manually m3
wait_for 20 "m3 has a new WAL" test -d "$SPEC/members/m3/data/member/wal"
run_expect 1 quorate recover -auto-approve
assert_contains "$ERR" "has started empty"
run_expect 2 quorate drift -json
assert_eq "$(json "$WORK/OUT" '.drift.causes[0].cures[0].steps[0].args[0]')" restore "the cure"
run_expect 0 quorate restore -auto-approve "$(json "$WORK/OUT" '.drift.causes[0].cures[0].steps[0].args[1]')"
assert_eq "$(count_keys)" 20 "keys after the restore"
run_expect 0 quorate drift
