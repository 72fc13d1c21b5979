#!/usr/bin/env bash
# After a completed upgrade, all members roll back to their rollback points while a client keeps writing. Every member
# has all writes that were acknowledged before the last copy, all members have the same data, and the cluster can be
# upgraded and rolled back again. Also shows that starting the members in another order loses acknowledged writes.
# QUORATE_REPEAT sets the number of cycles (default 1).
# suite: default 3.5.37 3.6.18 v3
# suite: nightly 3.1.20 3.2.32 v3
# suite: nightly 2.1.1 2.2.5 v2
# suite: nightly another_order
. "$(dirname "$0")/../../../prelude.sh"
use_support rollback
accept revisions-go-back

# up_and_back FROM TO API
up_and_back() {
  local from=$1 to=$2 api=$3 stopped lost
  start_sequence "$api"
  run_expect 0 quorate apply -auto-approve -var "release=$to"
  stopped=$(last_stop)
  # Wait for later writes on the new version, which the rollback will discard.
  wait_for 20 "some writes after completion" written_since "$stopped"
  run_expect 1 quorate rollback -auto-approve -var "release=$to"
  assert_contains "$OUT" " rollback -var release=$to -points -to=$from"
  assert_contains "$OUT" " restore -var release=$from "
  run_expect 1 quorate rollback -json -auto-approve -var "release=$to"
  assert_eq "$(json "$WORK/OUT" '.type, .points_missing, (.points.set.members | length), .restore.id != null' | xargs)" "rollback-choices [] 3 true"
  run_expect 0 quorate rollback -points -auto-approve -var "release=$to"
  note_done
  stop_sequence
  at_version "$from"
  assert_same_data "$api"
  nothing_lost_before "$stopped" "$api"
  lost=$(comm -23 <(cut -d' ' -f1 "$WORK/seq" | sort) <(sequence_of m1 "$api") | wc -l)
  [[ $lost -gt 0 ]] || fail "no write was lost, so the data was probably not rolled back"
  no_markers
  echo "note: all stopped within $(jq -r 'select(.entry == "outcome" and .effect.effect == "stop-all") | .took_ms' "$(journal)") ms"
  # The check reads the log lines of 3.2.
  [[ $to != 3.2.* ]] || leader_stopped_last
}

# A leader that is stopped together with the others would spend seconds trying to transfer leadership.
leader_stopped_last() {
  local member led at ended leaders=0 asked='' others=''
  for member in m1 m2 m3; do
    read -r led at ended < <(awk '
      / received terminated signal/ { led = 0; at = ended = $2 }
      / starts leadership transfer / { led = 1 }
      / rafthttp: stopped peer / { ended = $2 }
      END { print led, at, ended }' "$SPEC/members/$member/log")
    if [[ $led == 1 ]]; then
      leaders=$((leaders + 1)) asked=$at
    elif [[ $ended > $others ]]; then
      others=$ended
    fi
  done
  # A leader that noticed that it is alone has stepped down, and transfers nothing.
  [[ $leaders != 0 ]] || return 0
  assert_eq "$leaders" 1 "leaders when all members were stopped"
  [[ $asked > $others ]] || fail "the leader was signaled at $asked, before the last follower exited at $others"
}
written_since() { [[ $(awk -v since="$1" '$2 > since' "$WORK/seq" | wc -l) -gt 20 ]]; }

# cycles FROM TO API
cycles() {
  local round
  use_process_spec "points${1//./}" 'v2_settle = "0s"' 'soak = "300ms"' 'verify = "hash"'
  apply "$1"
  for ((round = 1; round <= ${QUORATE_REPEAT:-1}; round++)); do
    log "$1 <- $2, cycle $round"
    up_and_back "$1" "$2" "$3"
  done
  # If each effect had taken ten minutes, the next plan would estimate hours.
  sed -i 's/"took_ms":[0-9]*/"took_ms":600000/' "$SPEC"/.quorate/runs/*/journal.jsonl
  assert_contains "$(quorate plan -json -var "release=$2" | jq -r .plan.summary.estimate)" h
  # The points on the hosts are enough, without any state.
  run_expect 0 quorate apply -auto-approve -var "release=$2"
  rm -rf "$SPEC/.quorate/runs" "$SPEC/.quorate/backups"
  run_expect 1 quorate rollback -auto-approve -var "release=$2"
  assert_not_contains "$OUT" " restore -var"
  # If one point was modified or removed, this rollback is no longer possible.
  local point
  point=$(find "$SPEC/members/m2" -maxdepth 1 -name "data.quorate-*-v$1" | sort | tail -n 1)
  find "$SPEC/members/m2" -maxdepth 1 -name "data.quorate-*-v$1" ! -path "$point" -exec rm -r {} +
  touch "$point"/member/wal/*.wal
  run_expect 1 quorate rollback -points -to "$1" -auto-approve -var "release=$2"
  assert_contains "$OUT$ERR" "(rollback-points)"
  rm -r "$point" "$point.json"
  run_expect 1 quorate rollback -points -to "$1" -auto-approve -var "release=$2"
  assert_contains "$OUT$ERR" "(rollback-points)"
  at_version "$2"
  "$TESTS/cluster/stop" "$SPEC"
}

# Tries another order manually: restore all copies, and start a quorum of the older ones first. They elect a leader
# among themselves, and writes that only the newest copy has are lost, although they were acknowledged before that copy
# was taken. If all start at once, the winner is random, and members can differ while all report healthy.
another_order() {
  local member newest older=() acknowledged stopped
  use_process_spec order 'v2_settle = "0s"' 'soak = "2s"' 'verify = "hash"'
  apply 2.1.1
  start_sequence v2
  run_expect 0 quorate apply -auto-approve -var release=2.2.5
  stopped=$(last_stop)
  stop_sequence
  newest=$(jq -r 'select(.entry == "intent" and .effect.operation.type == "stop") | .effect.member' "$(journal)" | tail -n 1)
  for member in m1 m2 m3; do
    [[ $member == "$newest" ]] || older+=("$member")
    stop_manually "$member"
    rm -rf "$SPEC/members/$member/data"
    cp -a "$(echo "$SPEC/members/$member"/data.quorate-*-v2.1.1)" "$SPEC/members/$member/data"
    cp "$SPEC/members/.quorate/2.1.1/etcd" "$SPEC/members/$member/etcd.old"
    mv "$SPEC/members/$member/etcd.old" "$SPEC/members/$member/etcd"
  done
  for member in "${older[@]}"; do start_manually "$member"; done
  for member in "${older[@]}"; do wait_for 20 "$member responds" responds "$member"; done
  acknowledged=$(awk -v before="$stopped" '$2 < before' "$WORK/seq" | wc -l)
  for member in "${older[@]}"; do
    stored=$(sequence_of "$member" v2 | wc -l)
    ((stored < acknowledged)) ||
      fail "$member has all $acknowledged keys although the newest copy was not started; is the start order still needed?"
  done
  echo "note: another order: $acknowledged keys acknowledged before the last copy, $(sequence_of "${older[0]}" v2 | wc -l) remain"
  "$TESTS/cluster/stop" "$SPEC"
}

if [[ $1 == another_order ]]; then
  "$TESTS/fixtures/release-dir" "$RELEASES" 2.1.1 2.2.5
  another_order
else
  "$TESTS/fixtures/release-dir" "$RELEASES" "$1" "$2"
  # shellcheck disable=SC2034 # for put_v3
  [[ $1 == 3.1.* ]] || V3_GATEWAY=v3
  cycles "$@"
fi
