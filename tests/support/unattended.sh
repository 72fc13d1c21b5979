# shellcheck shell=bash
# Helpers for the tests of `maintain`: a clock, a load balancer, a receiver of notifications, and the service. Source it after
# tests/support/maintenance.sh.

# later SECONDS: from now on, quorate's wall clock is that far ahead.
later() {
  if [[ ! -e $WORK/wall_clock.so ]]; then
    cc -O1 -shared -fPIC -o "$WORK/wall_clock.so" "$TESTS/tools/wall_clock.c"
    printf '#!/bin/sh\nLD_PRELOAD=%s JUMPS=%s exec %s "$@"\n' "$WORK/wall_clock.so" "$WORK/jump" "$QUORATE" |
      install /dev/stdin "$WORK/quorate-later"
    QUORATE=$WORK/quorate-later
  fi
  echo "$1" >"$WORK/jump.part"
  mv "$WORK/jump.part" "$WORK/jump"
}

# window FROM TO: prints a window block. The times are as `date` takes them.
window() { printf 'window {\n from = "%s"\n to = "%s"\n}\n' "$(date -ud "$1" +%T)" "$(date -ud "$2" +%T)"; }

# controller_hook POINT SCRIPT: prints a hook that runs in the spec's directory.
controller_hook() { printf 'hook "%s" {\n command = ["sh", "-c", "%s"]\n on = "controller"\n}\n' "$1" "$2"; }

# Prints the hooks of a load balancer, which has a file in out/ for each member that it has taken out. It takes none back while
# the file `broken` exists, and it records in `overlaps` if two members are out at once.
balancer() {
  mkdir -p "$SPEC/out"
  controller_hook before_stop "ls out | grep -vx \$QUORATE_MEMBER >>overlaps; touch out/\$QUORATE_MEMBER"
  controller_hook after_start "test ! -e broken && rm -f out/\$QUORATE_MEMBER"
}
taken_out() { find "$SPEC/out" -type f -printf '%f\n' | sort | xargs; }
assert_no_overlap() { [[ ! -s $SPEC/overlaps ]] || fail "a member was taken out while $(<"$SPEC/overlaps") was out"; }

# Starts a webhook that is also an Alertmanager, and sets $RECEIVERS to their `drift` block.
# shellcheck disable=SC2034 # for the caller
start_receiver() {
  local port
  port=$("$TESTS/tools/free-ports" 1)
  : >"$WORK/received"
  "${IN_NET[@]}" "$TESTS/tools/receiver" "$port" "$WORK/received" </dev/null >/dev/null 2>&1 &
  on_exit stop_child $!
  wait_for 20 "the receiver listens" "${IN_NET[@]}" curl -fsS -m 2 "http://127.0.0.1:$port"
  printf -v RECEIVERS 'drift {\n webhook = "%s"\n alertmanager = "%s"\n}' "http://127.0.0.1:$port/hook" "http://127.0.0.1:$port"
}
# webhook_got FILTER, alertmanager_got FILTER: succeed if a message or an alert matches the jq filter.
webhook_got() { jq -se "any(.[]; .path == \"/hook\" and (.body | $1))" "$WORK/received" >/dev/null; }
alertmanager_got() { jq -se "any(.[]; .path == \"/api/v2/alerts\" and any(.body[]; $1))" "$WORK/received" >/dev/null; }
# paged CHECK [MEMBER]: succeeds if both receivers have been notified of that drift finding.
paged() {
  local filter=".check == \"$1\"${2:+ and .member == \"$2\"}"
  webhook_got "any(.appeared[]?; $filter)" && alertmanager_got ".labels | $filter"
}
# job_notified TASK OUTCOME
job_notified() {
  local filter=".task == \"$1\" and .outcome == \"$2\""
  webhook_got "$filter" && alertmanager_got ".labels | $filter"
}

# Starts the service, and sets $SERVICE to its process.
start_maintain() {
  SERVICE_PORT=${SERVICE_PORT:-$("$TESTS/tools/free-ports" 1)}
  "${IN_NET[@]}" "$QUORATE" -chdir="$SPEC" maintain -auto-approve -every=2s -listen="127.0.0.1:$SERVICE_PORT" \
    >>"$WORK/service.log" 2>&1 </dev/null &
  SERVICE=$!
  on_exit stop_child "$SERVICE"
}
stop_maintain() {
  kill "$SERVICE"
  wait "$SERVICE" || fail "the service exited with $? after SIGTERM"
}
metric() { "${IN_NET[@]}" curl -fsS -m 5 "http://127.0.0.1:$SERVICE_PORT/metrics" 2>/dev/null | awk -v name="quorate_$1" 'index($1, name) == 1 { print $2 }'; }
metric_is() { [[ $(metric "$1") == "$2" ]]; }
has_ended_round_after() {
  local ended
  ended=$(metric maintenance_checked_at)
  [[ -n $ended && $ended != "$1" ]]
}
# Waits until the service has made a whole round that began after this call.
await_round() {
  for _ in 1 2; do
    wait_for 300 "the service has ended a round" has_ended_round_after "$(metric maintenance_checked_at)"
  done
}
