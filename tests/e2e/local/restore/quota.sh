#!/usr/bin/env bash
# Every restore leaves a cluster that accepts writes: a replay of more history than the quota holds, a backup of a full
# cluster, and keys that fit only after a compaction.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support members recover follow s3

accepts_writes() {
  ctl m1 put /probe "$RANDOM" >/dev/null || fail "the cluster rejects writes"
  assert_no_output "alarms" ctl m1 alarm list
}
fill() { "$LOAD" fill "$(endpoint m1)" --batch=1 --value-size=200000 "$@" >/dev/null; }
count() { ctl m1 get --prefix "$1" --keys-only -w json | jq '.count // 0'; }
set_quota() {
  sed -i "s/quota-backend-bytes = [0-9]*/quota-backend-bytes = $1/" "$SPEC/test.auto.hclvars"
  run_expect 0 quorate apply -auto-approve
}

one_member quota 3.5.37 'settings = { quota-backend-bytes = 100000000 }' 'settings_policy = "rewrite"' 'allow_downtime = true'
start_service follower -follow
log_reaches 1

log "the history is left out if it does not fit"
for _ in $(seq 20); do fill --prefix=/rewritten/ --keys=4; done
last=$(revision)
log_reaches "$last"
stop_service
run_expect 0 quorate defrag -compact -auto-approve
set_quota 10000000
run_expect 0 quorate restore "-to-revision=$last" -bump-revision=0 -auto-approve
assert_contains "$OUT" "the history before revision $last is left out"
assert_eq "$(revision) $(count /rewritten/)" "$last 4" "the revision and the keys"
accepts_writes

log "keys that do not fit are refused, and outlive the compaction that makes room"
fill --prefix=/big/ --keys=28
before=$(revision)
ctl m1 del --prefix /big/ >/dev/null
run_expect 1 quorate restore -prefix=/big/ "-to-revision=$before" -auto-approve
assert_contains "$OUT$ERR" "defrag -compact"
assert_eq "$(count /big/)" 0 "keys after the refusal"
run_expect 0 quorate defrag -compact -auto-approve
run_expect 1 ctl m1 get /big/ "--rev=$before"
run_expect 0 quorate restore -prefix=/big/ "-to-revision=$before" -auto-approve
assert_eq "$(count /big/)" 28 "keys"
assert_no_output "the saved keys" find "$SPEC/.quorate/scratch" -name 'keys-*'
accepts_writes

log "the backup of a full cluster needs a larger quota, and loses its alarm"
# Free pages can raise the alarm while the keys would still fit, so add one key at a time to a database without any.
while (($(count /) < 47)); do
  ctl m1 defrag >/dev/null
  fill --prefix="/more/$(count /)/" --keys=1
done
ctl m1 defrag >/dev/null
"$LOAD" fill "$(endpoint m1)" --batch=1 --value-size=500000 --prefix=/larger/ --keys=1 >/dev/null
assert_fails 1 "the cluster is not full" fill --prefix=/last/ --keys=100
run_expect 0 quorate backup -json
full=$(json "$WORK/OUT" 'select(.backup).backup.id') keys=$(count /) pid=$(pid_of m1)
run_expect 1 quorate restore "$full" -auto-approve
assert_contains "$OUT$ERR" quota-room
assert_eq "$(pid_of m1)" "$pid" "the member's process"
set_quota "$(collapse_whitespace "$OUT$ERR" | sed -n 's/.*set quota-backend-bytes = \([0-9]*\).*/\1/p')"
run_expect 0 quorate restore "$full" -auto-approve
assert_contains "$OUT" "Its NOSPACE alarm is not restored"
assert_eq "$(count /)" "$keys" "keys"
accepts_writes
