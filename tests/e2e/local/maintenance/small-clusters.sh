#!/usr/bin/env bash
# Upgrades, reconfigures and rolls back clusters of one and two members.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance
accept revisions-go-back

assert_runs() {
  assert_eq "$(curl -fsS -m 2 "$(endpoint m1)/version" | text_field etcdserver)" "$1" "version of m1"
  assert_eq "$(m1_etcdctl get kept --print-value-only)" value "the key"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
BAD_VERSION=3.6.18 BAD_BESIDE=3.5.37 bad_release "$WORK/bad" HANGS=0 EVERYWHERE=0
for members in '"m1"' '"m1", "m2"'; do
  log "$members"
  use_process_spec "of-${#members}" 'release = "3.5.37"' 'soak = "0s"' 'settings_policy = "rewrite"'
  sed -i "s/\"m1\", \"m2\", \"m3\"/$members/" "$SPEC/cluster.hcl"
  run_expect 0 quorate apply -auto-approve
  m1_etcdctl put kept value >/dev/null
  refused 3.6.18 quorum-without-member allow_downtime
  set_variable allow_downtime true

  log "options that etcd rejects are reverted"
  run_expect 1 quorate apply -auto-approve -var 'settings={ log-outputs = "/nowhere/log" }'
  assert_contains "$OUT" "with its old options"
  assert_runs 3.5.37

  log "reconfigure, with a crash while the member is down"
  set_variable settings '{ snapshot-count = "5000" }'
  kill_at outcome stop apply
  run_expect 0 quorate apply -auto-approve
  run_expect 0 quorate apply -auto-approve
  assert_no_changes 3.5.37
  run_expect 0 quorate restart -auto-approve
  run_expect 0 quorate defrag -compact -auto-approve

  if [[ $members == *m2* ]]; then
    log "roll back while versions are mixed"
    run_expect 0 quorate apply -auto-approve -var release=3.6.18 -var hold_before=no-return
    run_expect 0 quorate rollback -auto-approve
    assert_contains "$OUT" "downtime:"
    assert_no_changes 3.5.37
  fi

  log "a new binary that exits"
  run_expect 1 quorate apply -auto-approve -var release=3.6.18 -var "releases=$WORK/bad"
  [[ $members == *m2* ]] || run_expect 0 quorate rollback -points -auto-approve
  assert_runs 3.5.37

  log "upgrade, and return to the rollback points"
  apply 3.6.18
  assert_contains "$APPLIED" "downtime:"
  assert_runs 3.6.18
  run_expect 0 quorate rollback -points -auto-approve
  assert_runs 3.5.37

  log "upgrade and downgrade"
  apply 3.6.18
  apply 3.5.37
  assert_runs 3.5.37
  "$TESTS/cluster/stop" "$SPEC"
done
