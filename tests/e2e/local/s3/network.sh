#!/usr/bin/env bash
# Tests runs on a store that accepts only unquoted ETags and requires checksums, over connections that break: parts that
# fail after the time for retries, and renewals of the lock.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support s3

STORE=(unquoted-etag 'require-checksum ^PUT')

start_s3
start_relay
"$TESTS/fixtures/release-dir" "$RELEASES" 3.2.32
use_process_spec network 'release = "3.2.32"' 'verify = "hash"'
S3_ENDPOINT=$RELAY use_s3_state 'lock_ttl = "5s"'
faults "${STORE[@]}"
run_expect 0 quorate apply -auto-approve
for key in {1..20}; do head -c 750000 /dev/urandom | base64 -w 0 | etcdctl3 put "large/$key" >/dev/null; done

log "an upload whose part breaks after ten seconds"
faults 'slow-reset ^PUT .*partNumber=2' "${STORE[@]}"
run_expect 0 quorate backup
assert_faults slow-reset unquoted-etag
assert_eq "$(requests '[.[].path | select(test("snapshot")) | scan("partNumber=(\\d+)")[0]] | sort[:4] | join(" ")')" "1 2 2 3" "parts"

log "a download whose part breaks after ten seconds"
faults 'slow-reset ^GET .*snapshot.db'
run_expect 0 quorate backup verify all
assert_faults slow-reset

log "a run whose lock and journal lose connections"
faults "${STORE[@]}"
in_run() { [[ $(requests '[.[] | select(.path | test("journal"))| select(.method == "PUT")] | length') -gt 0 ]]; }
"$QUORATE" -chdir="$SPEC" restart -auto-approve >"$WORK/run" 2>&1 </dev/null &
RUN=$!
on_exit stop_child "$RUN"
wait_for 30 "the run has started" in_run
faults {reset,lose-reply}' ^PUT .*/'{locks/,journal} "${STORE[@]}"
run_ended 0
assert_faults lose-reply lose-reply reset reset
assert_eq "$(s3 quorate/team/locks/test)" "{}" "the released lock"

log "a lock is taken by force, without a probe of the store"
"$QUORATE" -chdir="$SPEC" restart -auto-approve -var soak=1h >"$WORK/run" 2>&1 </dev/null &
RUN=$!
on_exit stop_child "$RUN"
is_locked() { s3 quorate/team/locks/test | jq -e .holder; }
wait_for 30 "the lock is taken" is_locked
kill -9 "$RUN"
run_ended 137
s3 quorate/team/locks/test | jq -c '.pid_scope = "elsewhere" | .ttl_seconds = 3600' >"$WORK/lock"
s3 quorate/team/locks/test -X PUT --data-binary "@$WORK/lock"
run_expect 1 quorate backup prune
assert_contains "$ERR" "the state is locked"
run_expect 0 quorate unlock -force
assert_eq "$(s3 quorate/team/locks/test)" "{}" "the cleared lock"
