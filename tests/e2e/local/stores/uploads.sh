#!/usr/bin/env bash
# Tests uploads that are broken or killed, and retention, also of a backup that the store protects.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support store

PART='^PUT .*snapshot.db.*(partNumber|blockid)='
stored_backups() { store_keys quorate | grep -c '/manifest.json$'; }

start_store
relay_store
"$TESTS/fixtures/release-dir" "$RELEASES" 3.2.32
use_process_spec uploads 'release = "3.2.32"' 'members = ["m1"]' 'verify = "hash"' 'keep = 2'
set_backup "to = \"$STORE_URL/my team/ä\""
run_expect 0 quorate apply -auto-approve
for key in {1..20}; do head -c 750000 /dev/urandom | base64 -w 0 | etcdctl3 put "large/$key" >/dev/null; done

log "connections break"
faults "reset $PART" "lose-reply $PART" 'lose-reply ^DELETE'
run_expect 0 quorate backup
assert_faults lose-reply lose-reply reset
run_expect 0 quorate backup verify all

log "a killed upload is no backup"
faults "pass $PART" "slow-reset $PART"
"$QUORATE" -chdir="$SPEC" backup >"$WORK/run" 2>&1 </dev/null &
RUN=$!
on_exit stop_child "$RUN"
wait_for 60 "a part is stuck" grep slow-reset "$WORK/s3/requests"
kill -9 "$RUN"
run_ended 137
assert_eq "$(stored_backups)" 1 "backups"
run_expect 0 quorate backup verify all

log "retention"
faults 'retain ^DELETE .*(manifest|snapshot)'
run_expect 0 quorate backup
run_expect 0 quorate backup
assert_eq "$(stored_backups)" 3 "backups while the store retains them"
run_expect 0 quorate backup verify all
faults
run_expect 0 quorate backup prune
assert_eq "$(stored_backups)" 2 "backups"
run_expect 0 quorate backup list -json
run_expect 0 quorate backup verify "$(json "$WORK/OUT" '.backups[0].dir')"
