#!/usr/bin/env bash
# Moves a cluster's state to a store, and uses it from directories that are discarded like CI jobs: an encrypted backup, a
# race for the lock, and a restore. Runs the commands of the how-to pages on shared state and encryption.
# suite: default
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support pages store
accept revisions-go-back

start_store
"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
use_process_spec team 'release = "3.5.37"' 'soak = "0s"' 'keep = 2'
run_expect 0 quorate apply -auto-approve
etcdctl3 put data/password hush-in-etcd >/dev/null
run_expect 0 quorate backup
run_expect 0 quorate runs -json
local_runs=$(json "$WORK/OUT" '[.runs[] | [.id, .state]]')

log "a local state is not forgotten"
use_shared_state
run_expect 1 quorate plan
assert_contains "$ERR" "state migrate"
run_expect 0 env -C "$SPEC" "$QUORATE" state migrate
[[ ${STORE_KIND:-s3} != s3 ]] || OUT=${OUT//$SPEC\//} page_shows how-to/shared-state "quorate state migrate"
fresh_checkout job
from job run_expect 0 quorate runs -json
assert_eq "$(json "$WORK/OUT" '[.runs[] | [.id, .state]]')" "$local_runs" "the runs in the store"
from job run_expect 0 quorate drift

log "a drift check that cannot read the state does not pass"
with_wrong_secret from job run_expect 2 quorate drift -all
assert_contains "$OUT" log-current
with_wrong_secret from job run_expect 2 quorate drift -var release=3.6.18

log "a job's backup outlives its directory, and is encrypted"
age-keygen -o "$SPEC/key.txt" 2>/dev/null
set_backup "encrypt_to = [\"$(age-keygen -y "$SPEC/key.txt")\"]"
fresh_checkout job
from job run_expect 0 quorate backup -json
BACKUP=$(json "$WORK/OUT" 'select(.type == "backup") | .backup.id')
assert_eq "$(json "$WORK/OUT" 'select(.type == "backup") | .backup.dir')" "$STORE_URL/team/backups/test/$BACKUP" "its place"
assert_no_match "plaintext left on the controller" -rl hush-in-etcd "$WORK/job"
rm -r "$WORK/job"
object "quorate/team/backups/test/$BACKUP/snapshot.db.age" -o "$WORK/snapshot.db.age"
assert_no_match "the stored backup is readable" hush-in-etcd "$WORK/snapshot.db.age"
age -d -i "$SPEC/key.txt" -o "$WORK/snapshot.db" "$WORK/snapshot.db.age"
grep -q hush-in-etcd "$WORK/snapshot.db" || fail "age did not decrypt it to the snapshot"

log "of two racing controllers, one runs"
fresh_checkout a
fresh_checkout b
declare -A pid status
for job in a b; do
  from "$job" quorate restart -auto-approve >"$WORK/$job.out" 2>&1 </dev/null &
  pid[$job]=$!
done
for job in a b; do wait "${pid[$job]}" && status[$job]=0 || status[$job]=$?; done
assert_eq "$(printf '%s\n' "${status[@]}" | sort | xargs)" "0 1" "exit codes; $(cat "$WORK"/[ab].out)"
assert_contains "$(cat "$WORK"/[ab].out)" "$STORE_URL/team/locks/test: the state is locked"
assert_eq "$(store_keys quorate | grep -c '^team/index/test/.*\.restart$')" 1 "recorded restarts"

log "a restore needs the identity"
etcdctl3 put data/password changed >/dev/null
run_expect 1 quorate restore -auto-approve "$BACKUP"
assert_contains "$ERR" "-age-key=FILE"
run_expect 1 quorate restore -age-key=key.txt "$BACKUP"
assert_contains "$(grep -e -auto-approve <<<"$ERR")" "$BACKUP"
run_page backups#encrypt-backups
assert_eq "$(etcdctl3 get --print-value-only data/password)" hush-in-etcd "the restored value"
assert_no_output "plaintext left by the restore" find "$SPEC/.quorate/scratch" -type f
assert_not_printed 'probes/|being-restored|incomplete' store_keys quorate
