#!/usr/bin/env bash
# A release whose etcd fails to start. The test restore detects it before the first stop if it fails there too.
# Otherwise the member is rolled back to its old binary and the others are never touched. With a good release, apply
# then finishes.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"

log_line="this disk does not please me"

# expect_rollback HOW VARIABLE...: applies a release that fails only when it runs as a member.
expect_rollback() {
  local how=$1 before others first
  before=$(running)
  run_expect 1 quorate apply -auto-approve -var release=3.2.32 -var "releases=$WORK/$how" -var ready_timeout=4s
  first=$(jq -r 'select(.entry == "intent" and .effect.operation.type == "stop") | .effect.member' "$(journal)" | sort -u)
  assert_eq "$(wc -l <<<"$first")" 1 "stopped members: $first"
  assert_contains "$OUT" "reverted $first runs its old binary again"
  assert_contains "$OUT" "$log_line"
  assert_contains "$OUT" ", upgrade $first: "
  others=$(grep -v "/$first/etcd" <<<"$before")
  assert_eq "$(running | grep -v "/$first/etcd")" "$others" "the other members' processes"
  wait_for 10 "$first responds" responds "$first"
  assert_contains "$(curl -fsS "$(endpoint "$first")/version")" '"etcdserver":"3.1.20"'
  assert_eq "$("$SPEC/members/$first/etcd" --version | sed -n 1p)" "etcd Version: 3.1.20" "its binary"
  # The result is a healthy 3.1 cluster with no changes pending.
  assert_no_changes 3.1.20
  # The failed run is a finding until an apply has found nothing to do.
  run_expect 2 quorate drift -json -var release=3.1.20
  assert_eq "$(jq -r '.drift.findings[].check' <<<"$OUT")" run-finished "findings after a failed run"
  run_expect 0 quorate apply -auto-approve -var release=3.1.20
  run_expect 0 quorate drift -var release=3.1.20
}

found_by_the_test_restore() {
  local before
  before=$(running)
  run_expect 1 quorate apply -auto-approve -var release=3.2.32 -var "releases=$WORK/everywhere" -var verify=restore
  assert_contains "$OUT$ERR" "$log_line"
  assert_eq "$(running)" "$before" "processes after a failed backup"
  assert_no_output "stops in the journal" jq -c 'select(.effect.operation.type == "stop")' "$(journal)"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
bad_release "$WORK/everywhere" EVERYWHERE=1 HANGS=0
bad_release "$WORK/exits" EVERYWHERE=0 HANGS=0
bad_release "$WORK/hangs" EVERYWHERE=0 HANGS=1
use_process_spec bad
apply 3.1.20
put_data_v3
start_writer bad "$(endpoints)"
log "detected before the first stop"
found_by_the_test_restore
log "exits at start"
expect_rollback exits
log "never serves"
expect_rollback hangs
log "a good release"
apply 3.2.32
stop_writer bad
