#!/usr/bin/env bash
# A wrong clock and a damaged file cost no data: revisions order the backups, pruning checks one that stays, a damaged baseline
# is reported, and a moment of the change log has every earlier write or is refused.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support identity follow s3 maintenance unattended

stored() { find "$STORE" -name manifest.json -printf '%h\n' | xargs -n 1 basename | sort | xargs; }
drift_finds() {
  run_expect 2 quorate drift -json
  assert_eq "$(json "$WORK/OUT" '[.drift.findings[].check] | join(" ")')" "$1" "findings"
}
set_keep() { sed -i "s/^keep = .*/keep = $1/" "$SPEC/test.auto.hclvars"; }

"$TESTS/fixtures/release-dir" "$RELEASES" "$IDENTITY_VERSION"
create_cluster prod prod

log "the backup with the newest data stays and is the latest, although it is dated a day too early"
back_up >/dev/null
m1 put owner newer >/dev/null
later -86400
newer=$(back_up)
later 0
run_expect 0 quorate backup prune
assert_output "$newer" "backups" stored
run_expect 0 quorate backup verify latest
assert_contains "$OUT" "$newer"

log "a backup from the future is not recent"
sed -i 's/^  backup {/  drift { backup = "1h" }\n&/' "$SPEC/cluster.hcl"
later 10800
future=$(back_up)
later 0
drift_finds backup-recent
rm -r "${STORE:?}/$future"

log "a damaged backup takes the place of no other"
set_keep 2
good=$(back_up)
damaged=$(back_up)
printf XXXX | dd of="$STORE/$damaged/snapshot.db" bs=1 seek=9000 conv=notrunc status=none
set_keep 1
run_expect 1 quorate backup prune
assert_contains "$ERR" "$damaged"
run_expect 0 quorate backup prune
run_expect 0 quorate backup verify "$good"
rm -r "${STORE:?}/$damaged"

log "a damaged baseline is reported until a person accepts the members"
loses_baseline() {
  truncate -s "$1" "$SPEC/.quorate/as-left-prod.json"
  back_up >/dev/null
  drift_finds baseline-intact
  run_expect 0 quorate apply -refresh-only -auto-approve
  run_expect 0 quorate drift
}
loses_baseline 40

loses_baseline 0

log "what follows a restore is the latest, although its revision is lower and its date earlier"
set_keep 3
before_accident=$(back_up)
m1 del owner >/dev/null
m1 put other wrong >/dev/null
later 10800
back_up >/dev/null
later 0
run_expect 0 quorate restore -auto-approve -bump-revision=0 -accept=revisions-go-back "$before_accident"
restored=$(back_up)
run_expect 0 quorate backup verify latest
assert_contains "$OUT" "$restored"
run_expect 0 quorate drift

log "after the recorder's clock was ahead for a while, a moment has every earlier write"
set_backup 'log_interval = "100ms"'
has_bases() { (($(grep -c "is verified" "$WORK/recorder.log") >= $1)); }
has_passed() { has_ranges "last.until > \"$1\""; }
start_service recorder -follow
wait_for 60 "the first base" has_bases 1
later 10800
m1 put owner ahead >/dev/null
wait_for 60 "a base by the wrong clock" has_bases 2
wrong_moment=$(ranges last.from)
later 0
wait_for 60 "a base by the right clock" has_bases 3
m1 put owner wanted >/dev/null
await_log prod
moment=$(date -u +%FT%T.%3NZ)
m1 put owner accident >/dev/null
wait_for 60 "the log covers the moment" has_passed "$moment"
stop_service
run_expect 0 quorate restore -auto-approve -key=owner -overwrite "-to-time=$moment"
assert_output wanted "the restored key" owner

log "the wrong times neither hide that the recorder has stopped, nor stand for later moments"
later 120
drift_finds log-current
later 14400
run_expect 1 quorate backup export "-to-time=$wrong_moment" "-out=$WORK/moment.db"
assert_contains "$ERR" "the change log ends at"
