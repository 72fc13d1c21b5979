#!/usr/bin/env bash
# Records a cluster through a crash, a restart of its members and a second recorder. Then restores deleted keys and the
# whole cluster, as docs/how-to/backups.md and deleted-keys.md show.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support members recover follow s3

# as_user STATUS ARG...: runs quorate in the spec's directory, and keeps what it prints.
as_user() {
  run_expect "$1" env -C "$SPEC" "$QUORATE" "${@:2}"
  printf '%s\n' "$OUT" >>"$WORK/printed"
}
keys() { ctl m1 get --prefix / -w json | jq -c .kvs; }
now() { date -u +%FT%T.%3NZ; }
value() { ctl m1 get "$1" --print-value-only; }

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
use_members_spec log 3.5.37 'verify = "hash"' 'keep = 1'
set_backup 'log_interval = "200ms"'
run_expect 0 quorate apply -auto-approve

log "keys come back from the cluster's own history"
ctl m1 put /app/config original >/dev/null
ctl m1 del /app/config >/dev/null
as_user 0 backup log -prefix=/app/
assert_contains "$OUT" "quorate restore -prefix=/app/ -to-revision=2"
as_user 0 restore -prefix=/app/ -to-revision=2 -auto-approve
assert_eq "$(value /app/config)" original "the restored key"
run_expect 1 quorate restore -prefix=/ap/ -to-revision=2 -auto-approve
assert_contains "$ERR" "no key matches -prefix=/ap/"
run_expect 1 quorate restore -to-time=latest -auto-approve
assert_contains "$ERR" "no backup"

log "the log continues through kill -9, a second recorder and a restart"
port=$("$TESTS/tools/free-ports" 1)
start_service first -follow
log_reaches 4
start_writer load "$(endpoints)" --api v3
kill -9 "$SERVICE"
wait "$SERVICE" || true
start_service second -follow
second=$SERVICE
start_service third -follow "-listen=127.0.0.1:$port"
run_expect 0 quorate restart -auto-approve
stop_writer load
SERVICE=$second stop_service
second_stopped=$(now)
for n in 1 2 3 4 5 6 7; do ctl m1 put "/app/users/$n" "secret-$n" >/dev/null; done
kept=$(ctl m1 lease grant 3600 | cut -d' ' -f2) revoked=$(ctl m1 lease grant 3600 | cut -d' ' -f2)
ctl m1 put /app/leader a "--lease=$kept" >/dev/null
ctl m1 put /app/session b "--lease=$revoked" >/dev/null
before=$(revision) original=$(keys)
log_reaches "$before"
# A recorder that takes over stores the missed revisions first. It can date writes only once it has found that it is current.
wait_for 60 "the third recorder is current" has_ranges "last.until > \"$second_stopped\""
moment=$(now)
has_checkpoint() { quorate backup verify all -json | jq -e '[.backups[].log.checkpoints] | add > 0'; }
wait_for 60 "a checkpoint is verified" has_checkpoint

log "an accident"
ctl m1 del --prefix /app/ >/dev/null
ctl m1 lease revoke "$revoked" >/dev/null
ctl m1 put /app/config default >/dev/null
log_reaches "$(revision)"
ctl m1 compact "$(revision)" >/dev/null
as_user 0 backup log -prefix=/app/ -limit=3
assert_contains "$OUT" "quorate restore -prefix=/app/ -to-revision=$before"
as_user 0 restore -prefix=/app/ "-to-revision=$before" -auto-approve
assert_contains "$OUT" "7 keys to create, 0 to overwrite"
assert_no_output "a key that may be a released lock" value /app/leader
run_expect 0 quorate restore -prefix=/app/ "-to-revision=$before" -restore-leases -auto-approve
assert_contains "$OUT" "keys whose lease is gone are skipped: /app/session"
assert_eq "$(value /app/users/7) $(value /app/config) $(value /app/session)" "secret-7 default " "the values"
assert_contains "$(ctl m1 lease timetolive --keys "$kept")" /app/leader
as_user 0 restore -key=/app/config "-to-time=$moment" -overwrite -auto-approve
assert_eq "$(value /app/config)" original "the overwritten key"
saved=$(quorate backup list -json | jq -r '.backups[-1].id')
run_expect 0 quorate backup
as_user 0 restore -key=/app/config -overwrite -auto-approve "$saved"
assert_eq "$(value /app/config)" default "the value that was saved"
assert_no_match "files with a value" -rl secret-7 "$WORK/printed" "$SPEC/.quorate/runs"
log_reaches "$(revision)"
assert_contains "$(curl -fsS "http://127.0.0.1:$port/metrics")" "quorate_backup_log_revision{cluster=\"test\"} $(revision)"
as_user 0 backup verify all

log "the whole cluster goes back, and the log begins again"
run_expect 0 quorate restore "-to-time=$moment" -auto-approve -bump-revision=0 -restore-leases
assert_eq "$(revision) $(keys)" "$before $original" "the restored keys"
assert_contains "$(ctl m1 lease timetolive "$revoked")" "granted with TTL(3600s)"
ctl m1 put /app/later yes >/dev/null
log_reaches "$(revision)" 2
as_user 0 backup list
run_expect 0 quorate backup list -json
assert_matches_schema "$WORK/OUT"

run_expect 0 quorate backup log -prefix=/app/users/
assert_contains "$OUT" "-prefix=/app/users/ -to-time="

log "a damaged segment changes nothing"
ctl m1 put /app/last yes >/dev/null
log_reaches "$(revision)" 2
stop_service
ctl m1 del /app/users/1 >/dev/null && ctl m1 del /app/users/2 >/dev/null
run_expect 0 quorate backup log -prefix=/app/users/ -limit=2
assert_contains "$OUT" "-to-revision=$(($(revision) - 2))"
segment=$(printf '%s\n' "$SPEC"/.quorate/backups/_log/test/000002-*/*.seg | awk -F/ '{ split($NF, n, "-") } n[1] != n[2]' | tail -n 1)
truncate -s -1 "$segment"
runs=$(journals)
run_expect 1 quorate restore -to-time=latest -auto-approve
assert_contains "$ERR" "it is truncated"
assert_eq "$(journals)" "$runs" "runs"
run_expect 1 quorate backup verify all

log "a member's database is a source too"
stop_manually m3
cp "$SPEC/members/m3/data/member/snap/db" "$WORK/db"
as_user 0 backup verify "$WORK/db"
assert_contains "$OUT" "may lack the last writes"
head -c 16384 "$WORK/db" >"$WORK/cut"
run_expect 1 quorate backup verify "$WORK/cut"
ctl m1 del --prefix / >/dev/null
run_expect 0 quorate restore -auto-approve "$WORK/db"
assert_contains "$OUT" "may lack the last writes"
assert_eq "$(value /app/last)" yes "the last key"

log "the pages"
cat "$WORK/first.log" >>"$WORK/printed"
[[ -z ${QUORATE_PRINTED:-} ]] || cp "$WORK/printed" "$QUORATE_PRINTED"
assert_pages_show "$WORK/printed" backups#back-up-continuously deleted-keys#restore-keys
