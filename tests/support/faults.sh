# shellcheck shell=bash
# Shared helpers for the fault tests. They run an apply in the background and suspend it at one journal line while the
# cluster changes. Source it after tests/support/lib.sh.

# begin VERSION [OPTION...]: runs apply in the background, and returns once its run has started. Sets $CONTROLLER to its
# pid, and writes its output to $WORK/apply.
begin() {
  local version=$1
  shift
  runs_before=$(journals)
  "${IN_NET[@]}" env --default-signal=INT,HUP,TERM "${CONTROLLER_ENV[@]}" "$QUORATE" -chdir="$SPEC" apply -auto-approve \
    -verbose -var "release=$version" "$@" >"$WORK/apply" 2>&1 </dev/null &
  APPLY=$!
  on_exit stop_child "$APPLY"
  wait_for 90 "the run's journal" its_journal_or_end
  its_journal || fail "apply exited before its run started: $(cat "$WORK/apply")"
  JOURNAL=$(journal)
  # The pid of quorate itself, not of the wrapper that enters the lab's network.
  CONTROLLER=$(jq -r 'select(.entry == "run-started") | .pid' "$JOURNAL")
  on_exit kill_controller "$CONTROLLER"
}
CONTROLLER_ENV=()
# A failed test does not need a graceful stop.
kill_controller() { [[ $(readlink "/proc/$1/exe") != "$QUORATE" ]] || kill -9 "$1"; }
its_journal() { [[ $(journals) -gt $runs_before ]] && grep -q '"run-started"' "$(journal)"; }
its_journal_or_end() { its_journal || ! kill -0 "$APPLY"; }

# at ENTRY EFFECT [NUMBER]: succeeds once the journal has NUMBER such lines. For example, `at intent stop 2` means that
# the second member is being stopped.
at() { [[ $(grep -cE "$(entry_of "$1" "$2")" "$JOURNAL") -ge ${3:-1} ]]; }

# wait_in_run WHAT CMD...: waits until CMD succeeds, and fails if the apply exits first.
wait_in_run() {
  local deadline=$((SECONDS + 120))
  until "${@:2}" >/dev/null 2>&1; do
    ((SECONDS < deadline)) || fail "timed out after 120 s waiting for: $1; $(tail -n 20 "$WORK/apply")"
    kill -0 "$APPLY" 2>/dev/null || fail "apply exited before: $1: $(tail -n 30 "$WORK/apply")"
    sleep 0.02
  done
}

# suspend_at ENTRY EFFECT [NUMBER]: waits for that journal line, and suspends the controller. Scripts that it has started
# keep running.
suspend_at() {
  journal_reaches "$APPLY" "${3:-1}" "$(entry_of "$1" "$2")"
  at "$@" || fail "apply exited before: $*: $(tail -n 30 "$WORK/apply")"
  kill -STOP "$CONTROLLER"
}
# suspend_when_down NUMBER: suspends the controller just after the NUMBERth member's process exits. For clusters of plain
# processes.
suspend_when_down() {
  local member pid number=$1
  declare -A pids=()
  for member in m1 m2 m3; do pids[$member]=$(pid_of "$member"); done
  suspend_at intent stop "$number"
  member=$(current_member)
  pid=${pids[$member]}
  resume
  # The copy, swap and start that follow take at least 100 ms.
  until [[ ! -e /proc/$pid/exe ]]; do :; done
  kill -STOP "$CONTROLLER"
}
resume() { kill -CONT "$CONTROLLER" 2>/dev/null || true; }

# ended STATUS [WORD...]: checks the apply's exit status and that it printed each WORD.
ended() {
  local status=0 word
  wait "$APPLY" || status=$?
  APPLY_OUTPUT=$(collapse_whitespace "$(cat "$WORK/apply")")
  [[ $status == "$1" ]] || fail "apply exited with $status, expected $1: $(tail -n 40 "$WORK/apply")"
  for word in "${@:2}"; do assert_contains "$APPLY_OUTPUT" "$word"; done
}

# Print the members that the newest run stopped, in order, and those that it rolled back.
stopped_members() { jq -r 'select(.entry == "intent" and .effect.operation.type == "stop") | .effect.member' "$JOURNAL" | xargs; }
rolled_back_members() { jq -r 'select(.entry == "intent" and .effect.effect == "put-back") | .effect.member' "$JOURNAL" | xargs; }
# Prints the current member, which is the last one that was stopped.
current_member() { stopped_members | awk '{ print $NF }'; }
