#!/usr/bin/env bash
# Downgrades 3.7.5 -> 3.6.18 -> 3.5.37 with etcd's downgrade API, under a writing client that loses nothing. The run is
# killed right after the downgrade is enabled and again after one member, and apply finishes it. The cluster is then
# upgraded to 3.6.18 again. A downgrade can be reversed halfway, and a member whose older binary fails to start is
# rolled back. Downgrades that etcd does not support are refused.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"

# has ENTRY EFFECT NUMBER: succeeds once the newest journal has NUMBER matching lines.
has() {
  [[ $(jq -c "select(.entry == \"$1\" and (.effect.effect == \"$2\" or .effect.operation.type == \"$2\"))" "$(journal)" | wc -l) -ge $3 ]] ||
    ! kill -0 "$APPLY" 2>/dev/null
}
more_journals() { [[ $(find "$SPEC/.quorate/runs" -name journal.jsonl | wc -l) -gt $1 ]]; }

# killed VERSION CONDITION...: runs apply, and kills it as soon as CONDITION succeeds.
killed() {
  local version=$1 status=0 runs member
  shift
  runs=$(find "$SPEC/.quorate/runs" -name journal.jsonl | wc -l)
  "$QUORATE" -chdir="$SPEC" apply -auto-approve -var "release=$version" >"$WORK/killed" 2>&1 </dev/null &
  APPLY=$!
  on_exit stop_child "$APPLY"
  wait_for 60 "the run's journal" more_journals "$runs"
  wait_for 90 "$*" "$@"
  kill -9 "$APPLY" 2>/dev/null || true
  wait "$APPLY" 2>/dev/null || status=$?
  [[ $status == 137 ]] || fail "apply exited with $status: $(tail "$WORK/killed")"
  wait_for 60 "the host scripts have exited" scripts_exited
  # The run may have stopped the next member before it was killed.
  for member in m1 m2 m3; do [[ -n $(pid_of "$member") ]] || start_manually "$member"; done
  # A plan is refused until the members agree (cluster-version-decided).
  wait_for 20 "one cluster version" one_cluster_version
}
one_cluster_version() { [[ $(each_version etcdcluster | wc -w) == 2 ]]; }

# each_version FIELD: prints the members' values of etcdserver, etcdcluster or storage on one line, with counts.
each_version() {
  local member
  for member in m1 m2 m3; do wait_for 20 "$member responds" responds "$member"; done
  for member in m1 m2 m3; do curl -fsS -m 2 "$(endpoint "$member")/version" | jq -r ".$1"; done | sort | uniq -c | sed 's/^ *//' | paste -sd' '
}
backup_tools() { jq -r .tools_version "$(find "$SPEC/.quorate/backups" -name manifest.json -printf '%h\n' | sort | tail -n 1)/manifest.json"; }

# with_option MEMBER OPTION CMD...: runs CMD while the member has OPTION, as if it was set manually.
with_option() {
  local member=$1 option=$2
  shift 2
  restart_with "$member" "printf '%s\n' '$option' >>"
  "$@"
  restart_with "$member" "sed -i '\$d'"
}
restart_with() {
  stop_manually "$1"
  eval "$2 '$SPEC/members/$1/args'"
  start_manually "$1"
  wait_for 20 "$1 responds" responds "$1"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18 3.7.5
use_process_spec down 'soak = "0s"' 'settings = { snapshot-count = "2000" }'
apply 3.7.5
put_data_v3
v3=$(data_v3)

log "refusals"
refused 3.3.27 no-step-down "etcd can downgrade a 3.7 cluster only as far as 3.4" " restore BACKUP"
with_option m1 --feature-gates=FastLeaseKeepAlive=true refused 3.6.18 feature-gates-3.6 FastLeaseKeepAlive

log "a downgrade that is killed twice"
start_writer down "$(endpoints)" --api v3
run_expect 2 quorate plan -detailed-exitcode -var release=3.5.37
assert_contains "$OUT" "3.7.5 -> 3.6.18 -> 3.5.37"
assert_contains "$OUT" "enable the downgrade to 3.6"
killed 3.5.37 has outcome enable-downgrade 1
assert_eq "$(each_version etcdserver)" "3 3.7.5" "versions after enabling the downgrade"
assert_eq "$(backup_tools)" 3.7.5 "tools version of the backup before the downgrade"
killed 3.5.37 has outcome start 1
assert_eq "$(each_version etcdcluster)" "3 3.6.0" "cluster versions halfway"
run_expect 1 quorate rollback -auto-approve -var release=3.5.37
assert_contains "$OUT$ERR" downgrade-under-way
apply 3.5.37
at_version 3.5.37
assert_eq "$(data_v3)" "$v3" "v3 data"
assert_eq "$(backup_tools)" 3.5.37 "tools version of the backup after the downgrade"

log "upgrade again"
apply 3.6.18
at_version 3.6.18
assert_eq "$(each_version storage)" "3 3.6.0" "storage versions"

log "a downgrade that is reversed after one member"
killed 3.5.37 has outcome start 1
apply 3.6.18
assert_contains "$APPLIED" "the downgrade to 3.5 is canceled"
at_version 3.6.18
log "a downgrade that is reversed before the first member"
killed 3.5.37 has outcome enable-downgrade 1
apply 3.6.18
at_version 3.6.18
log "an older binary that fails to start"
BAD_VERSION=3.5.37 BAD_BESIDE=3.6.18 bad_release "$WORK/exits" EVERYWHERE=0 HANGS=0
run_expect 1 quorate apply -auto-approve -var release=3.5.37 -var "releases=$WORK/exits"
assert_contains "$OUT" "runs its old binary again"
assert_contains "$OUT" "the downgrade is still enabled"
assert_eq "$(each_version etcdserver)" "3 3.6.18" "versions after the rollback"
assert_eq "$(each_version etcdcluster)" "3 3.5.0" "cluster versions after the rollback"
apply 3.6.18
at_version 3.6.18
stop_writer down
assert_eq "$(data_v3)" "$v3" "v3 data"
