#!/usr/bin/env bash
# `status` reports a cluster that is healthy, has a member down, has no quorum, or is in the middle of an upgrade. It
# prints text and JSON, uses the documented exit codes, and changes nothing.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"

status() { run_expect "$1" quorate status -var release=3.2.32 "${@:2}"; }

# Lists the state lock and the files on the hosts, except data and logs, which grow on their own.
hosts() { find "$SPEC/members" "$SPEC/.quorate/lock" \( -name data -o -name log \) -prune -o -printf '%p %y %m %s %T@ %l\n' | sort; }

healthy_cluster() {
  local before lead start_time took
  before=$(hosts)
  status 0
  for word in "Cluster test is healthy: 3 of 3 members up" "3 of 3 voters up, 2 needed: tolerates 1 failure" "3.2.32 declared" "cluster version 3.2.0" \
    "| 3.2.32 |" "| healthy |" "behind the leader" "2.0 GB quota" "$SPEC/members/m1/etcd 3.2.32"; do
    assert_contains "$OUT" "$word"
  done
  assert_eq "$(grep -c '| leader ' "$WORK/OUT")" 1 "leaders"
  start_time=$(date +%s%N)
  status 0 -json
  took=$((($(date +%s%N) - start_time) / 1000000))
  echo "note: status of three local members: $took ms"
  assert_at_most "$took" 5000 "status duration in ms"
  assert_eq "$(json "$WORK/OUT" '[.type, .format, .well, .status.quorum.may_fail, (.status.members | length)] | @csv')" '"status",1,true,1,3' "status -json"
  lead=$(json "$WORK/OUT" .status.leader)
  assert_eq "$(json "$WORK/OUT" '[.status.members[] | select(.role == "leader") | .name] | join(" ")')" "$lead" "leader"
  assert_eq "$(json "$WORK/OUT" '[.status.members[] | select(.version == "3.2.32" and .pid > 0 and .raft_index > 0 and .db_size > 0)] | length')" 3 "members"
  assert_eq "$(hosts)" "$before" "files on the hosts"
}

unhealthy_cluster() {
  stop_manually m3
  status 2
  assert_contains "$OUT" "Cluster test is degraded: 2 of 3 members up"
  assert_contains "$OUT" "2 of 3 voters up, 2 needed: tolerates no further failure"
  assert_contains "$OUT" "m3 on this machine: member-running (critical)"
  assert_contains "$OUT" "| down "
  stop_manually m2 KILL
  status 2 -json
  assert_eq "$(json "$WORK/OUT" '[.well, .status.quorum.serving, .status.quorum.may_fail, .status.leader] | tostring')" '[false,1,null,null]' "without quorum"
  assert_eq "$(json "$WORK/OUT" '[.status.wrong[].check] | unique | join(" ")')" "member-running members-healthy one-leader" "failed checks"
  status 2
  assert_contains "$OUT" "has no quorum and rejects writes"
  start_manually m2
  start_manually m3
  wait_for 30 "all members respond" all_respond
  wait_for 30 "the cluster is healthy" quorate status -var release=3.2.32
}
all_respond() { responds m1 && responds m2 && responds m3; }

m3_is_gone() { exits_with 1 pgrep -f "$SPEC/members/m3/etcd"; }
why_of() { json "$WORK/OUT" ".status.members[] | select(.name == \"$1\") | .unwell"; }

# Status reports why a member is not serving, if the host knows.
exit_reasons() {
  local wal
  stop_manually m1 KILL
  kill -STOP "$(pid_of m2)"
  status 2 -json
  assert_contains "$(why_of m1)" "it is not running: it was killed (signal 9)"
  assert_contains "$(why_of m2)" "its process was suspended"
  assert_contains "$(<"$WORK/OUT")" "kill -CONT $(pid_of m2)"
  run_expect 0 quorate plan -var release=3.2.32
  assert_contains "$OUT" "only the stopped members are started"
  kill -CONT "$(pid_of m2)"
  start_manually m1
  wait_for 30 "all members respond" all_respond
  stop_manually m3
  # It was started manually, so its exit status was not recorded.
  status 2 -json
  assert_contains "$(why_of m3)" "its exit status was not recorded"
  run_expect 0 quorate apply -auto-approve -var release=3.2.32
  stop_manually m3
  status 2 -json
  assert_contains "$(why_of m3)" "it was asked to stop"
  for wal in "$SPEC"/members/m3/data/member/wal/*.wal; do
    cp "$wal" "$WORK/wal"
    printf 'damaged' | dd "of=$wal" bs=1 seek=300 conv=notrunc status=none
  done
  run_expect 1 quorate apply -auto-approve -var release=3.2.32
  status 2 -json
  assert_contains "$(why_of m3)" "it exited with status"
  assert_contains "$(why_of m3)" "after logging"
  start_manually m3
  wait_for 30 "m3 has exited again" m3_is_gone
  status 2 -json
  assert_contains "$(why_of m3)" "it exited, after logging"
  echo "note: $(why_of m3)"
  cp "$WORK/wal" "$wal"
  start_manually m3
  wait_for 30 "all members respond" all_respond
}

# A difference from the spec is not a health problem, but mixed versions are.
mixed() {
  run_expect 0 quorate status -var release=3.3.27
  use_process_spec mixed 'verify = "hash"' 'hold_before = "no-return"'
  run_expect 0 quorate apply -auto-approve -var release=3.1.20
  run_expect 0 quorate apply -auto-approve -var release=3.2.32
  status 2
  assert_contains "$OUT" "the whole cluster: one-version (warning)"
  assert_contains "$OUT" "cluster version 3.1.0"
}

errors() {
  run_expect 1 quorate status -var release=nonsense
  assert_contains "$ERR" "nonsense"
  run_expect 1 quorate status -json
  assert_eq "$(json "$WORK/OUT" .type)" diagnostics "a spec without its variable"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
use_process_spec status 'verify = "hash"'
apply 3.2.32
log "healthy"
healthy_cluster
log "errors"
errors
log "unhealthy"
unhealthy_cluster
log "exit reasons"
exit_reasons
log "two versions"
mixed
