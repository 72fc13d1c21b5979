#!/usr/bin/env bash
# Upgrades 3.5 to 3.6 under a writing client. The controller vanishes between a swap and the start, and the next run loses its
# link. Both happen at each member's stop.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support link

version_of() { "${IN_NET[@]}" curl -fsS -m 2 "http://10.77.0.1${1#h}:2379/version" | text_field etcdserver; }
options_of() { on_host "$1" cat /etc/default/etcd; }

vanishes_after_swap() {
  local options
  each_lab_host slow_down_swap
  hold_at_stop
  in_background apply -auto-approve -lock-timeout=3m
  await_stop
  options=$(options_of "$STOPPED")
  release_hold
  on_host "$STOPPED" "timeout 60 sh -c 'until [ -e /run/swapped ]; do sleep 0.1; done'"
  vanishes lab_member_serves "$STOPPED"
  assert_eq "$(version_of "$STOPPED")" 3.5.37 "the version that the timer has started"
  assert_eq "$(options_of "$STOPPED")" "$options" "the options that the timer has started"
  each_lab_host end_slow_swap
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
start_lab 3
lab_etcd 3.5.37 --config env --user etcd --set enable-v2=false
use_lab_spec link adopt 'release = "3.6.18"' 'settings_policy = "rewrite"' 'soak = "0s"' 'v2_settle = "0s"' 'verify = "hash"'
add_holding_hook
# shellcheck disable=SC2153 # from etcd.env
start_writer link "$ENDPOINTS" --api v3

turns=(1 2 3)
for turn in "${turns[@]}"; do
  log "turn $turn: the controller vanishes, and the host returns to the whole old member"
  vanishes_after_swap

  log "turn $turn: a fresh checkout reports that, and then waits out a lost link"
  rm -rf "${SPEC:?}/.quorate"
  hold_at_stop
  in_background apply -auto-approve -lock-timeout=3m
  await_stop
  assert_contains "$(<"$WORK/run")" "$TIMER_NOTICE"
  loses_link lab_member_serves "$STOPPED"
  if [[ $turn != "${turns[-1]}" ]]; then
    journal_reaches "$RUN" 1 "$(entry_of intent start)"
    kill -INT "$RUN"
    run_ended 130
  else
    run_ended 0
  fi
  assert_contains "$(<"$WORK/run")" "$LINK_NOTICE"
  assert_no_match rollbacks -E "$(entry_of intent put-back)" "$(journal)"
  assert_no_match "the lost link is reported as a stall" -E 'cluster-wide stall ([0-9]{2,} s|[0-9]+ min)' "$WORK/run"
done
assert_contains "$(<"$WORK/run")" "in which the controller could not measure"
lab_at_version 3.6.18
each_lab_host assert_no_timer
assert_no_changes 3.6.18
stop_writer link

log "a command that only reads does not wait, and a run gives up with one cause and one command"
sed -i 's/^  rollout {$/&\n    link_timeout = "10s"/' "$SPEC/cluster.hcl"
hold_at_stop
in_background restart -auto-approve
await_stop
cut_link
release_hold
run_expect 1 quorate plan
assert_not_contains "$OUT$ERR" "the run waits"
run_ended 1
assert_contains "$(<"$WORK/run")" "the link to the hosts is lost, and was not back within 10s"
assert_eq "$(sed -n '/^Failed/,$p' "$WORK/run" | grep -c 'quorate ')" 1 "commands in: $(tail -n 20 "$WORK/run")"
comes_back lab_member_serves "$STOPPED"
restore_link
run_expect 0 quorate restart -auto-approve -lock-timeout=3m
each_lab_host assert_no_timer
