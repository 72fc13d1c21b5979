#!/usr/bin/env bash
# Renames and removes a cluster whose state, encrypted backups and change log are in a store.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support store

start_store
"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
use_process_spec team 'release = "3.5.37"' 'soak = "0s"'
use_shared_state
age-keygen -o "$WORK/key.txt" 2>/dev/null
set_backup "encrypt_to = [\"$(age-keygen -y "$WORK/key.txt")\"]"
run_expect 0 quorate apply -auto-approve

"$QUORATE" -chdir="$SPEC" backup -follow >"$WORK/follow" 2>&1 &
follower=$!
on_exit stop_child "$follower"
log_reaches() { (($(quorate backup list -json | jq '[.ranges[]?.last_revision] | max // 0') >= $1)); }
wait_for 60 "the first base" log_reaches 1
etcdctl3 put key logged >/dev/null
wait_for 60 "the write in the log" log_reaches 2
stop_child "$follower"
etcdctl3 put key later >/dev/null
rename() { sed -i "s/^cluster \"$1\"/cluster \"$2\"/" "$SPEC/cluster.hcl"; }

log "from a fresh checkout"
rename test prod
fresh_checkout job
from job run_expect 0 quorate plan
assert_contains "$OUT" "state mv test prod"
from job run_expect 0 quorate state mv test prod
assert_contains "$OUT" "Moved 2 runs, 1 backup"
store_keys quorate | grep -v follower >"$WORK/objects"
assert_no_match "objects of the old name" -E '(index|backups)/test/|-test(\.json)?$' "$WORK/objects"
run_expect 0 quorate restore -auto-approve -age-key="$WORK/key.txt" -to-time=latest
assert_eq "$(etcdctl3 get --print-value-only key)" logged "the value from the log"

log "removal"
rename prod other
run_expect 0 quorate state rm prod -json
assert_eq "$(json "$WORK/OUT" .change.runs)" 3 "runs"
run_expect 0 quorate runs -json
assert_eq "$(json "$WORK/OUT" .count)" 0 "listed runs"
run_expect 0 quorate backup verify all -cluster=prod -age-key="$WORK/key.txt"
