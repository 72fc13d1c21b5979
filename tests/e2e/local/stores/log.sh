#!/usr/bin/env bash
# An encrypted log in a store continues through an outage of the store and an upgrade. A change of users and a compaction that
# overtakes it bring a new base. `drift` reports a stopped log, and `recover` needs the key for one that is newer than its survivor.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support members recover follow store

start_store
"$TESTS/fixtures/release-dir" "$RELEASES" 3.4.23 3.5.37
use_members_spec outages 3.4.23 'verify = "hash"'
age-keygen -o "$WORK/key" 2>/dev/null
set_backup "to = \"$STORE_URL/backups\"" "encrypt_to = [\"$(age-keygen -y "$WORK/key")\"]" 'log_interval = "100ms"'
run_expect 0 quorate apply -auto-approve
start_service first -follow
log_reaches 1

log "the store is down"
start_writer load "$(endpoints)" --api v3
kill_store
wait_for 60 "the outage is logged" grep "cannot write the change log" "$WORK/first.log"
launch_store
log_reaches "$(revision)"

log "an upgrade, and a new user"
sed -i s/3.4.23/3.5.37/ "$SPEC/test.auto.hclvars"
run_expect 0 quorate apply -auto-approve
stop_writer load
wait_for 120 "a base of the new version" has_ranges '.[0].bases | length == 2'
ctl m1 user add app:secret >/dev/null
wait_for 120 "a base with the user" has_ranges '.[0].bases | length == 3'
ctl m1 put /password hush >/dev/null
log_reaches "$(revision)"
is_merged() { (($(store_keys quorate | grep -c '[.]seg$') < 40)); }
wait_for 120 "old segments are merged" is_merged
run_expect 0 quorate backup verify all "-age-key=$WORK/key"
assert_contains "$OUT" "has the cluster's HashKV"
run_expect 0 quorate backup verify all
assert_contains "$OUT" "its checksums match"

log "deleted keys come back from etcd's own history, without the key"
sleep 1
moment=$(date -u +%FT%T.%3NZ)
ctl m1 del /password
log_reaches "$(revision)"
run_expect 0 quorate backup log -key=/password
assert_contains "$OUT" "-to-revision=$(($(revision) - 1))"
run_expect 0 quorate restore -key=/password "-to-time=$moment" -auto-approve
assert_output hush "the restored key" ctl m1 get /password --print-value-only
log_reaches "$(revision)"
run_expect 0 quorate backup log -key=/password -limit=1 "-age-key=$WORK/key" -json
assert_eq "$(json "$WORK/OUT" '.revisions[].revision')" "$(revision)" "the revision of the key"

log "compaction overtakes a stopped recorder"
stop_service
for _ in 1 2 3; do ctl m1 put /missed yes >/dev/null; done
ctl m1 compact "$(revision)" >/dev/null
has_stopped() { { quorate drift -json || true; } | jq -e '.drift.findings[] | select(.check == "log-current")'; }
wait_for 90 "drift reports the log" has_stopped
start_service second -follow
log_reaches "$(revision)" 2
run_expect 0 quorate backup list
assert_contains "$OUT" "the log could not be continued"

log "the survivor is behind the log"
stop_manually m3
wait_for 30 "a write without m3" ctl m1 put /newest yes
log_reaches "$(revision)" 2
lose_data m1 m2
run_expect 1 quorate recover -auto-approve
assert_contains "$ERR" "-accept=log-is-newer"
run_expect 0 quorate recover "-age-key=$WORK/key" -auto-approve
assert_eq "$(ctl m3 get /newest --print-value-only) $(ctl m3 user list)" "yes app" "the key and the user"
