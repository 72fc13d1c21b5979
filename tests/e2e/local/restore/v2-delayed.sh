#!/usr/bin/env bash
# Restores v2 data while the temporary members on the controller are delayed in turn, the processors are busy, and the leader
# changes during the final comparison. Makes 30 restores of each version.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support restore
accept revisions-go-back

# delay_temporary MEMBER: suspends it again and again, for longer than an election takes.
delay_temporary() {
  local pid
  while sleep "0.$((RANDOM % 9 + 1))"; do
    pid=$(pgrep -f "^[^ ]*/etcd --name $1 --data-dir $SPEC/.quorate/scratch/process-[^/]*/assembly-") || continue
    kill -STOP "$pid" 2>/dev/null || continue
    echo "$1" >>"$WORK/delays"
    sleep 2.5
    kill -CONT "$pid" 2>/dev/null || true
    sleep 2
  done
}

leader() {
  local member
  for member in m1 m2 m3; do
    [[ $(curl -fsS -m 2 "$(endpoint "$member")/v2/stats/self" | jq -r .state) != StateLeader ]] || echo "$member"
  done
}

depose_leader_during_comparison() {
  local pid
  journal_reaches "$RUN" 1 "$(entry_of intent compare-restored)"
  kill -STOP "$RUN" 2>/dev/null || return 0
  pid=$(pid_of "$(leader)")
  kill -STOP "$pid"
  kill -CONT "$RUN"
  sleep 3
  kill -CONT "$pid"
}

rounds=${RESTORES:-3}
sha256sum /dev/zero &
on_exit stop_child $!

for version in 2.2.5 3.1.20; do
  "$TESTS/fixtures/release-dir" "$RELEASES" "$version"
  use_process_spec "v$version" "release = \"$version\"" 'soak = "0s"'
  run_expect 0 quorate apply -auto-approve
  put_data_v2 "$(endpoint m1)"
  expected=$(own_v2 m1)
  backup_now "$version"
  for ((round = 0; round < rounds; round++)); do
    log "$version, with m$((round % 3 + 1)) delayed"
    wait_for 30 "a write" curl -fsS -m 5 -o /dev/null -X PUT -d value=late "$(endpoint m1)/v2/keys/late"
    : >"$WORK/delays"
    delay_temporary "m$((round % 3 + 1))" &
    delayer=$!
    on_exit stop_child "$delayer"
    in_background restore -auto-approve "$BACKUP"
    journal_reaches "$RUN" 1 "$(entry_of outcome assemble-data)"
    stop_child "$delayer"
    ((round > 0)) || depose_leader_during_comparison
    run_ended 0
    [[ ! -s $WORK/delays ]] || echo "$version" >>"$WORK/delayed"
    assert_matches_backup - "$expected"
    rm -r "$SPEC"/members/*/data.quorate-replaced-*
  done
  echo "note: $rounds restores of $version, $(grep -cxF "$version" "$WORK/delayed") of them with a delayed member"
  assert_contains "$(<"$WORK/delayed")" "$version"
  "$TESTS/cluster/stop" "$SPEC"
done
