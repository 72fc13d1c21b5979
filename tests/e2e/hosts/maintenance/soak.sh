#!/usr/bin/env bash
# Runs the service of `maintain` through 60 simulated days, with seeded faults, kills, failing hooks and people at work.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance unattended

DAYS=${DAYS:-60}
RANDOM=${QUORATE_TEST_SEED:-1}
"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
start_lab 3
lab_etcd 3.5.37
use_lab_spec soak adopt 'release = "3.5.37"' 'soak = "0s"' 'verify = "hash"'
start_receiver
{
  printf 'maintenance {\n reboot = "if-required"\n replace_damaged = true\n defrag { min_gain = "3MB" }\n%s\n}\n' "$(window "-1 hour" "+5 hours")"
  balancer
  controller_hook while_stopped "touch stopped; while test -e hold; do sleep 0.2; done; test ! -e no-mirror"
  echo "$RECEIVERS"
} | declare_blocks

day=0
# next_day [HOURS]: after 12 hours, the window is closed.
next_day() {
  day=$((day + 1))
  later $((day * 86400 + ${1:-0} * 3600))
}
boot_id() { on_host "$1" cat /proc/sys/kernel/random/boot_id; }
is_active() { on_host "$1" "systemctl -q is-active etcd"; }
# A host that was rebooted within a day is not rebooted again, so each request waits for the day after the next.
request_reboot() {
  next_day
  next_day
  booted=$(boot_id "$host")
  rm -f "$SPEC/stopped"
  on_host "$host" "$1touch /run/reboot-required"
}
is_rebooted() { [[ $(boot_id "$host" 2>/dev/null || echo "$booted") != "$booted" ]]; }
is_in_service() { prints_nothing taken_out && lab_etcdctl endpoint health; }
assert_left_alone() {
  await_round
  assert_eq "$(boot_id "$host"):$(taken_out)" "$booted:" "the boot ID of $host, and the members out of the balancer"
}
await_reboot() {
  wait_for 180 "$host is rebooted" is_rebooted
  wait_for 180 "the reboot is notified" job_notified reboot applied
}

quiet_day() {
  next_day
  await_round
  assert_fails 1 "a quiet day was paged: $(<"$WORK/received")" webhook_got 'any(.appeared[]?; .severity == "critical")'
}
plain_reboot() {
  request_reboot ""
  await_reboot
  assert_fails 1 "a planned reboot was paged: $(<"$WORK/received")" paged member-running
  assert_fails 1 "a planned reboot was paged: $(<"$WORK/received")" paged host-reachable
}
is_small() { lab_etcdctl put small x && lab_etcdctl endpoint status -w json | jq -e 'all(.Status.dbSize < 4000000)'; }
defragmentation() {
  next_day
  for _ in {1..8}; do head -c 1000000 /dev/zero | tr '\0' x | lab_etcdctl put filler >/dev/null; done
  lab_etcdctl compact --physical "$(lab_etcdctl put filler small -w json | jq .header.revision)" >/dev/null
  wait_for 180 "every database is small again" is_small
}
broken_hook() {
  touch "$SPEC/broken"
  request_reboot ""
  wait_for 180 "the failure is notified" job_notified reboot failed
  wait_for 60 "the owed hook is paged" paged nothing-owed
  local others
  others=$(boot_id "$other")
  on_host "$other" "touch /run/reboot-required"
  for _ in 1 2; do
    next_day
    await_round
    assert_eq "$(taken_out):$(boot_id "$other"):$(metric maintenance_blocked)" "$host:$others:1" "while the hook is owed"
  done
  on_host "$other" "rm /run/reboot-required"
  rm "$SPEC/broken"
  next_day 12
  wait_for 120 "$host is put back outside the window" is_in_service
}
failed_job() {
  touch "$SPEC/no-mirror"
  request_reboot ""
  wait_for 180 "the failure is notified" job_notified reboot failed
  rm "$SPEC/no-mirror"
  wait_for 120 "$host is put back" is_in_service
  next_day
  next_day
  assert_left_alone
  paged nothing-owed || fail "the failed job was not paged"
  run_expect 0 quorate maintain dismiss -lock-timeout=1m
  await_reboot
}
killed_controller() {
  touch "$SPEC/hold"
  request_reboot ""
  wait_for 120 "$host is stopped" test -e "$SPEC/stopped"
  local delay=$((RANDOM % 3 * 2))
  if ((delay > 0)); then
    rm "$SPEC/hold"
    sleep "$delay"
  fi
  kill -KILL "$SERVICE"
  wait "$SERVICE" 2>/dev/null || true
  rm -f "$SPEC/hold"
  next_day
  next_day 12
  start_maintain
  wait_for 180 "$host is put back outside the window" is_in_service
  on_host "$host" "rm -f /run/reboot-required"
  await_round
  usage "after the kill on day $day"
}
paused_by_command() {
  run_expect 0 quorate maintain pause "$host" -reason=soak
  request_reboot ""
  assert_left_alone
  run_expect 0 quorate maintain resume "$host"
  await_reboot
}
paused_by_file() {
  request_reboot "mkdir -p /etc/quorate && touch /etc/quorate/pause && "
  assert_left_alone
  on_host "$host" "rm /etc/quorate/pause"
  await_reboot
}
person_at_work() {
  next_day
  on_host "$host" "systemctl -q disable --now etcd"
  wait_for 90 "the stopped member is paged" paged member-running "$host"
  next_day
  await_round
  assert_fails 3 "the unit that a person has disabled was started" is_active "$host"
  on_host "$host" "systemctl -q enable --now etcd"
}
second_fault() {
  touch "$SPEC/hold"
  request_reboot ""
  wait_for 120 "$host is stopped" test -e "$SPEC/stopped"
  on_host "$other" "systemctl stop etcd"
  local looks
  looks=$(metric drift_looks_total)
  wait_for 120 "the lost quorum is paged" paged member-running "$other"
  assert_at_most "$(metric drift_looks_total)" $((looks + 3)) "checks until the page, with the one that it started in and the next"
  on_host "$other" "systemctl start --no-block etcd"
  rm "$SPEC/hold"
  await_reboot
}
usage() {
  OPEN_FILES=$(find "/proc/$SERVICE/fd" -mindepth 1 | wc -l)
  echo "note: $1: $(awk '/VmRSS/ { print int($2 / 1024) }' "/proc/$SERVICE/status") MB, $OPEN_FILES open files"
}

# The kills come first, so that one process lives through the rest. Then each kind of day comes once, before any is drawn.
kinds=(plain_reboot defragmentation broken_hook failed_job paused_by_command paused_by_file person_at_work second_fault quiet_day)
schedule=(killed_controller killed_controller killed_controller "${kinds[@]}")
later 0
start_maintain
await_round
usage "at the start"
start_writer soak "$ENDPOINTS" --api v3
while ((day < DAYS)); do
  number=$((RANDOM % 3))
  host=h$((number + 1)) other=h$(((number + 1) % 3 + 1))
  kind=${schedule[0]:-${kinds[RANDOM % ${#kinds[@]}]}}
  schedule=("${schedule[@]:1}")
  log "day $day: $kind on $host"
  : >"$WORK/received"
  "$kind"
  wait_for 180 "all members are in service" is_in_service
  await_round
  assert_eq "$(metric maintenance_blocked)" 0 "blocked after $kind: $(tail -n 3 "$WORK/service.log")"
  assert_no_overlap
done
usage "after $day days"
assert_at_most "$OPEN_FILES" 100 "open files"
stop_writer soak
stop_maintain
run_expect 0 quorate drift
