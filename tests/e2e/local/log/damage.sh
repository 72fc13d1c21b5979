#!/usr/bin/env bash
# Damages the store of a change log, with and without a recorder. `backup list`, `drift`, the metrics, `verify` and `restore`
# must agree on what is left. src/backup/log/tests/damage.rs tries every file.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support members recover follow s3

write() { ctl m1 put /key "$1" >/dev/null && log_reaches "$(revision)" "${2:-1}"; }
corrupt() { printf '\xaa\x55' | dd "of=$1" bs=1 "seek=$(($(stat -c %s "$1") - 40))" conv=notrunc status=none; }
segment_of() { printf '%s\n' "$STORE"/_log/test/*/*.seg | awk -F/ -v r="$1" '{ split($NF, n, "-") } n[1] < r && n[2] >= r'; }
findings() { exits_with '0|2' quorate drift -json | jq -r '[.drift.findings[].check] | unique | join(" ")'; }
metric_is() { [[ $(served_metric "$port" "quorate_backup_log_$1") == "$2" ]]; }
# restores VALUE OPTION...
restores() {
  ctl m1 del /key >/dev/null
  run_expect 0 quorate restore -key=/key -auto-approve "${@:2}"
  assert_eq "$(ctl m1 get /key --print-value-only)" "$1" "the restored value"
}

one_member damage 3.5.37 'verify = "hash"'
STORE=$SPEC/.quorate/backups port=$("$TESTS/tools/free-ports" 1)
start_service recorder -follow
log_reaches 1
write one

log "a backup is a base, and an older base takes the place of a damaged one"
run_expect 0 quorate backup
write two
stop_service
newer=$(ranges '.[0].bases[1]')
cp "$STORE/$newer/snapshot.db" "$WORK/copy"
corrupt "$STORE/$newer/snapshot.db"
restores two -to-time=latest
assert_contains "$OUT$ERR" "replaying from backup $(ranges '.[0].bases[0]') instead"
run_expect 0 quorate backup list -all
assert_contains "$OUT" "backup $newer is missing or damaged"
cp "$WORK/copy" "$STORE/$newer/snapshot.db"
assert_eq "$(ranges '.[0].bases | length')" 2 "bases after the file is back"

log "a recorder finds a damaged segment, reports it, and takes a new base"
start_service recorder -follow "-listen=127.0.0.1:$port"
write three
good=$(revision)
write lost
write later
assert_no_output "findings" findings
wait_for 30 "the first upkeep" metric_is damaged 0
corrupt "$(segment_of $((good + 1)))"
wait_for 60 "the metric" metric_is damaged 1
write four 2
assert_eq "$(ranges '.[0] | [.last_revision, .ends_at_hole] | @csv')" "$good,true" "the end of the first range"
assert_contains "$(<"$WORK/recorder.log")" "the segment after revision $good is missing or damaged"
assert_eq "$(findings)" log-intact "findings"
wait_for 30 "the metric" metric_is revision "$(revision)"
run_expect 1 quorate backup verify -all
ctl m1 compact "$(revision)" >/dev/null
run_expect 1 quorate restore -key=/key "-to-revision=$((good + 1))" -auto-approve
assert_contains "$ERR" "-to-revision=$good"
stop_service
restores four -to-time=latest
restores three "-to-revision=$good"

log "nothing is left to restore"
rm -r "$STORE"/2*
assert_eq "$(ranges length) $(findings)" "0 log-current log-intact" "ranges and findings"
run_expect 1 quorate restore "-to-time=$(date -d '+1 hour' '+%F %T %z')" -auto-approve
assert_contains "$ERR" "is in the future"
assert_not_contains "$ERR" latest

log "the store cannot be read"
mv "$STORE" "$STORE.moved"
touch "$STORE"
assert_eq "$(findings)" log-current "findings"
