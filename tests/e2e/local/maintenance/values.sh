#!/usr/bin/env bash
# Values that do not fit the database or each other are refused. A quota that passes the plan, and then raises NOSPACE, is
# rolled back and the alarm is disarmed. If the controller is killed first, `status` names a cure that keeps all history.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance

release=${QUORATE_TEST_RELEASES:-3.6.18}
"$TESTS/fixtures/release-dir" "$RELEASES" "$release"
use_process_spec values "release = \"$release\"" 'settings_policy = "rewrite"' 'soak = "0s"' 'verify = "hash"' \
  'settings = { tls-max-version = "TLS1.2" }'
run_expect 0 quorate apply -auto-approve
put_megabyte kept
# The members keep that option, although the spec no longer has it.
set_variable settings '{}'
run_expect 0 quorate apply -refresh-only -auto-approve

# is_refused SETTINGS WORD...: checks that `apply` names these words, and restarts no member.
is_refused() {
  local before word
  before=$(running)
  set_variable settings "$1"
  run_expect 1 quorate apply -auto-approve
  for word in "${@:2}"; do assert_contains "$OUT$ERR" "$word"; done
  assert_output "$before" "processes after a refusal" running
}

quota_of() { curl -fsS "$(endpoint "$1")/metrics" | awk '$1 == "etcd_server_quota_backend_bytes" { printf "%.0f\n", $2 }'; }
assert_default_quota() { for member in m1 m2 m3; do assert_output 2147483648 "the quota of $member" quota_of "$member"; done; }
has_alarm() { m1_etcdctl alarm list | grep -q NOSPACE; }
has_grown() { m1_etcdctl endpoint status --cluster -w json | jq -e 'all(.Status.dbSize > 1000000)'; }

# Starts a run that lowers the quota to one that the database fits, but only just. It returns once the first
# member serves with that quota, and sets CHANGED to its name.
start_lowering() {
  local size
  size=$(m1_etcdctl endpoint status --cluster -w json | jq 'map(.Status.dbSize) | max')
  set_variable settings "{ quota-backend-bytes = $((size * 110 / 100)) }"
  set_variable soak '"1m"'
  in_background apply -auto-approve
  journal_reaches "$RUN" 1 "$(entry_of outcome start)"
  CHANGED=$(members_of start)
  wait_for 30 "$CHANGED responds" responds "$CHANGED"
}

# Writes through that member until it refuses. Its database may be smaller than the largest, so one write may still fit.
overfill() {
  for _ in {1..5}; do
    head -c 1000000 /dev/zero | tr '\0' x | etcdctl_at "$(endpoint "$CHANGED")" put large || return
  done
}

log "values that do not fit are refused"
wait_for 10 "the databases have grown" has_grown
is_refused '{ quota-backend-bytes = "500KB" }' quota-room "500 KB"
is_refused '{ tls-min-version = "TLS1.3" }' tls-versions-in-order
assert_writable

log "a quota that raises the alarm is rolled back"
start_lowering
assert_fails 1 "the writes fit the lower quota" overfill
run_ended 1
assert_contains "$(cat "$WORK/run")" "the change made $CHANGED raise NOSPACE"
assert_output "$CHANGED" "the members that were rolled back" members_of put-back
assert_default_quota
assert_writable

# status_names WORD...: checks that `status` has these words, and does not ask for a compaction.
status_names() {
  local word
  run_expect 2 quorate status
  for word in "$@"; do assert_contains "$OUT" "$word"; done
  assert_not_contains "$OUT" "-compact"
}

log "the controller is killed before the rollback"
start_lowering
kill -KILL "$RUN"
run_ended 137
wait_for 30 "the host scripts have exited" scripts_exited
assert_fails 1 "the writes fit the lower quota" overfill
wait_for 10 "the alarm" has_alarm
status_names "the quota of $CHANGED is lower" 'quota-backend-bytes = "2147483648"'
set_variable settings '{ quota-backend-bytes = "2147483648" }'
set_variable soak '"0s"'
run_expect 0 quorate apply -auto-approve
assert_default_quota
assert_writable

log "the controller is killed during the rollback"
start_lowering
overfill &>/dev/null &
journal_reaches "$RUN" 1 "$(entry_of intent put-back)"
kill -KILL "$RUN"
run_ended 137
wait_for 30 "the host scripts have exited" scripts_exited
set_variable settings '{ quota-backend-bytes = "2147483648" }'
set_variable soak '"0s"'
run_expect 0 quorate apply -auto-approve
assert_default_quota
assert_writable

log "the alarm outlives the quota that raised it"
set_variable settings '{}'
CHANGED=m1
restart_with_quota() {
  stop_manually m1
  sed -i '/^--quota-backend-bytes=/d' "$SPEC/members/m1/args"
  echo "--quota-backend-bytes=$1" >>"$SPEC/members/m1/args"
  start_manually m1
  # Its health check fails under the alarm.
  wait_for 30 "m1 responds" m1_etcdctl endpoint status
}
restart_with_quota 500000
assert_fails 1 "the writes fit the lower quota" overfill
restart_with_quota 2147483648
wait_for 10 "the alarm" has_alarm
status_names "there is room again" "defrag"
run_expect 0 quorate defrag -auto-approve
assert_writable
assert_eq "$(m1_etcdctl get kept --rev 2 --keys-only | xargs)" kept "the oldest revision"
