#!/usr/bin/env bash
# With no option, a restore takes back the data and nothing that clients hold, and can itself be taken back.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support restore maintenance

version=3.5.37
etcdctl=$("$TESTS/fixtures/get" "$version")/etcdctl
login=()
ctl() { "$etcdctl" --endpoints "$(endpoints)" "${login[@]}" "$@"; }
revision() { ctl get /none -w json | jq .header.revision; }
value_of() { ctl get "$1" --print-value-only; }
# Prints the keys below a prefix with their revisions and leases, as one member has them.
held_on() { etcdctl_at "$(endpoint "$1")" get --prefix "$2" --consistency=s -w json | sed 's/"header":{[^}]*},//'; }

# client NAME ARG...: runs etcdctl in the background, and sets $CLIENT.
client() {
  "$etcdctl" --endpoints "$(endpoints)" "${@:2}" >"$WORK/$1" 2>&1 &
  CLIENT=$!
  on_exit stop_child "$CLIENT"
}

# take_lock NAME LOCK: holds a lock of etcd's concurrency package until it gets SIGTERM.
take_lock() {
  client "$1" lock --ttl 120 "$2"
  wait_for 20 "$1 holds $2" grep -q "^$2/" "$WORK/$1"
}

release_lock() {
  kill "$1"
  wait "$1"
}

is_locked() { run_expect 124 timeout 2 "$etcdctl" --endpoints "$(endpoints)" lock --ttl 2 "$1" true; }

"$TESTS/fixtures/release-dir" "$RELEASES" "$version"
use_process_spec clients "release = \"$version\"" 'soak = "0s"'
run_expect 0 quorate apply -auto-approve
ctl put /route old
take_lock former /jobs
former=$CLIENT
take_lock finished /once
finished=$CLIENT
backup_now "$version"

release_lock "$former"
release_lock "$finished"
take_lock holder /jobs
holder=$CLIENT
client watcher watch /route
write_after_v3
ctl put /route broken
wait_for 20 "the watcher has seen the change" grep -q broken "$WORK/watcher"
locks=$(held_on m1 /jobs/)
seen=$(revision)

log "the data goes back, a lock stays with its holder, and a watcher is told to reload"
run_expect 0 briefly restore -auto-approve "$BACKUP"
assert_contains "$OUT" "Stays: leases, "
assert_not_contains "$OUT" "Decision:"
way_back=$(grep -o 'restore 2[0-9A-Za-z-]*' <<<"$OUT$ERR" | tail -n 1)
assert_output old "the restored key" value_of /route
for member in m1 m2 m3; do assert_output "$locks" "the lock on $member" held_on "$member" /jobs/; done
assert_no_output "a lock that was released" ctl get --prefix /once/
assert_at_most "$((seen + 1))" "$(revision)" "the revision that clients have seen"
wait_for 60 "the watcher has got an error" grep -q "has been compacted" "$WORK/watcher"
is_locked /jobs
no_markers

log "the last command of the restore brings back what it has replaced. A lock changes hands meanwhile"
# shellcheck disable=SC2086 # the command and its argument
held_in_staging $way_back
release_lock "$holder"
take_lock late /jobs
late=$CLIENT
release_staging
run_ended 0
assert_output broken "the key that the first restore had replaced" value_of /route
# A contender that has timed out leaves its key for two seconds.
assert_output "$(head -n 1 "$WORK/late")" "the holder" eval 'ctl get --prefix /jobs/ --keys-only | grep .'
is_locked /jobs

log "an interrupted restore gives all members the same keys, also from another controller"
locks=$(held_on m1 "$(head -n 1 "$WORK/late")")
kill_at outcome replace-data restore "$BACKUP"
restore "$version"
for member in m1 m2 m3; do
  assert_output "$locks" "the lock on $member" held_on "$member" "$(head -n 1 "$WORK/late")"
done
kill_at outcome replace-data restore "$BACKUP"
rm -r "$SPEC/.quorate/restores"
restore "$version"
assert_output "$locks" "the lock" held_on m2 "$(head -n 1 "$WORK/late")"
run_expect 0 ctl endpoint hashkv --rev "$(revision)" -w json
assert_eq "$(json "$WORK/OUT" '[.[].HashKV.hash] | unique | length')" 1 "the number of different hashes"

log "also once the members have started. Starting over backs up what the interrupted restore has replaced"
kill_at outcome start-together restore "$BACKUP"
restore "$version"
assert_output "$locks" "the lock" held_on m3 "$(head -n 1 "$WORK/late")"
(for ((count = 1; ; count++)); do ctl put /count "$count" &>/dev/null && echo "$count" >>"$WORK/acknowledged"; done) &
writer=$!
on_exit stop_child "$writer"
kill_at outcome replace-data restore "$BACKUP"
stop_child "$writer"

restore "$version" -from-scratch
restore_of_original=$(grep -A 2 'before the interrupted restore' <<<"$RESTORED" | grep -o -m 1 '2[0-9A-Za-z-]*-final' | head -n 1)
BACKUP=$restore_of_original restore "$version"
assert_at_most "$(tail -n 1 "$WORK/acknowledged")" "$(value_of /count)" "the last write before the interrupted restore"
kill "$late" 2>/dev/null || true

log "-restore-leases brings back the backup's"
restore "$version" -restore-leases -skip-backup
assert_output "$(head -n 1 "$WORK/former")" "the holder" eval 'ctl get --prefix /jobs/ --keys-only | grep .'
assert_not_contains "$RESTORED" "To bring it back"

log "authentication stays on, and a deleted user stays deleted"
open=$BACKUP
ctl user add root:secret
ctl user grant-role root root
ctl user add eve:secret
ctl user grant-role eve root
ctl auth enable
login=(--user root:secret)
declare_blocks <<<'  client {
    user     = "root"
    password = "secret"
  }'
backup_now "$version"
with_eve=$BACKUP
ctl user delete eve
for BACKUP in "$open" "$with_eve"; do
  restore "$version"
  run_expect 1 m1_etcdctl get /route
  assert_contains "$ERR" "user name is empty"
  run_expect 2 m1_etcdctl --user eve:secret get /route
  assert_contains "$ERR" "authentication failed"
done

log "also if all members are stopped"
for member in m1 m2 m3; do stop_manually "$member"; done
restore "$version"
run_expect 2 m1_etcdctl --user eve:secret get /route
assert_output old "the restored key" value_of /route

log "a member that has missed the deletion of a user does not bring it back"
ctl user add mallory:secret
wait_for 20 "m1 has the user" m1_etcdctl --user mallory:secret user get mallory
stop_manually m1
others=(--endpoints "$(endpoint m2),$(endpoint m3)" "${login[@]}")
wait_for 30 "a write without m1" "$etcdctl" "${others[@]}" put /route newer
"$etcdctl" "${others[@]}" user delete mallory
backup_now "$version"
for member in m2 m3; do stop_manually "$member" && rm -r "$SPEC/members/$member/data/member"; done
restore "$version"
run_expect 2 m1_etcdctl --user mallory:secret user get mallory

log "-restore-users ends a lockout"
BACKUP=$with_eve
restore "$version" -restore-users
run_expect 0 m1_etcdctl --user eve:secret get /route
