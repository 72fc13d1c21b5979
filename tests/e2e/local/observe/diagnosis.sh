#!/usr/bin/env bash
# Breaks a cluster in the ways of docs/how-to/troubleshoot.md. `status`, `drift`, `import`, a refused plan and a failed
# run name the same cause, their advice works, and the page shows what they print.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support members recover

# as_user STATUS ARG...: runs quorate in the spec's directory, and keeps what it prints.
as_user() {
  run_expect "$1" env -C "$SPEC" "$QUORATE" "${@:2}"
  printf '%s\n' "$OUT" | tee -a "$WORK/printed" >>"${QUORATE_PRINTED:-/dev/null}"
}
has_exited() { prints_nothing pid_of "$1"; }

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
use_members_spec broken 3.5.37 'verify = "hash"' 'settings = { auto-compaction-retention = "1" }'
run_expect 0 quorate apply -auto-approve
for n in {1..20}; do ctl m1 put "/app/users/$n" "secret-value-$(printf '%02000d' "$n")" >/dev/null; done
ctl m1 put key original

log "a healthy cluster"
run_expect 0 quorate backup
# A busy machine really has slow disks and links.
doctor_json() { quorate doctor -for=0s -json "$@" >"$WORK/report" || [[ $? == 2 ]]; }
doctor_json
assert_matches_schema "$WORK/report"
timing='"wal-fsync", "backend-commit", "round-trip", "timeouts", "elections", "slow-applies"'
assert_eq "$(json "$WORK/report" "[.doctor.findings[].check] - [$timing] + .doctor.status.causes | length")" 0 "findings: $(<"$WORK/report")"

log "a damaged database"
cause="m1 crashes at every start, because its database file is damaged"
stop_manually m1
truncate -s 16384 "$SPEC/members/m1/data/member/snap/db"
run_expect 1 env -C "$SPEC" "$QUORATE" apply -auto-approve
assert_contains "$OUT" "$cause. Run quorate apply -replace=m1"
as_user 2 status
assert_contains "$(sed -n 3p "$WORK/OUT")" "Cause: $cause."
assert_at_most "$(wc -l <"$WORK/OUT")" 25 "lines of status"
run_expect 2 quorate drift -json
assert_eq "$(json "$WORK/OUT" '.drift.causes[] | "\(.kind) \(.cures[0].steps[0].args | join(" "))"')" "database-damaged apply -replace=m1" "drift"
run_expect 2 "$QUORATE" import "-process=$SPEC/members" "-out=$WORK/imported/cluster.hcl"
assert_contains "$OUT" "$cause. "
assert_contains "$OUT" "quorate -chdir=$WORK/imported apply -replace=m1"
assert_contains "$(<"$WORK/imported/cluster.hcl")" "# Not checked: it does not respond"
run_expect 0 quorate apply -auto-approve -replace=m1
assert_not_contains "$OUT" "3 of 3 members"
assert_contains "$OUT" "no unexpected lines"

log "a member whose data differs"
stop_manually m3
sed -i 's/original/modified/g' "$SPEC/members/m3/data/member/snap/db"
start_manually m3
wait_for 30 "m3 is back" responds m3
as_user 2 status
assert_contains "$OUT" "m3 has different data from m1 and m2"
run_expect 1 quorate restart -auto-approve
assert_contains "$ERR" "apply -replace=m3"

log "a lost quorum"
lose_data m1 m3
wait_for 30 "m2 has lost its leader" bash -c "curl -fsS $(endpoint m2)/metrics | grep -x 'etcd_server_has_leader 0'"
as_user 2 status
assert_contains "$OUT" "mount it. Otherwise, run quorate recover"
run_expect 1 quorate plan
assert_not_contains "$ERR" -replace
run_expect 0 quorate recover -auto-approve
assert_contains "$OUT" "no unexpected lines"
is_recovered key original

log "a busy key"
head -c 500000 /dev/zero | tr '\0' x >"$WORK/value"
for _ in {1..20}; do ctl m1 put /jobs/queue/state <"$WORK/value" >/dev/null; done
as_user 2 doctor -for=1s -html=doctor.html
assert_contains "$OUT" "the history of one key fills the database: /jobs/queue/state"
assert_no_match "a value is shown" -l secret-value "$WORK/OUT" "$SPEC/doctor.html"
assert_contains "$(<"$SPEC/doctor.html")" "What fills the database"
backup=$(basename "$(dirname "$(find "$SPEC/.quorate/backups" -name manifest.json | sort | head -n 1)")")
doctor_json "-backup=$backup"
assert_eq "$(json "$WORK/report" '.doctor.keys | [.total.keys, .prefixes[0].name, .prefixes[0].keys] | @csv')" '21,"/app/users/",20' "the backup's keys"
run_expect 1 quorate doctor -backup=nonsense
assert_contains "$ERR" nonsense

log "the page"
assert_pages_show "$WORK/printed" troubleshoot#common-faults
