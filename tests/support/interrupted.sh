# shellcheck shell=bash
# Shared helpers for tests that interrupt a run, after which hosts start their members and clients write. Source it
# after tests/support/lib.sh.

start_all() { for member in m1 m2 m3; do [[ -n $(pid_of "$member") ]] || start_manually "$member"; done; }
kill_all() { for member in m1 m2 m3; do stop_manually "$member" KILL; done; }
put() { etcdctl3 --command-timeout=2s put "$1" "$1"; }
has() { [[ $(etcdctl3 get "$1" --print-value-only) == "$1" ]]; }

# killed_at PATTERN NUMBER ARGS...: runs quorate, and kills it after NUMBER matching journal entries.
killed_at() {
  local pattern=$1 number=$2
  shift 2
  in_background "$@"
  journal_reaches "$RUN" "$number" "$pattern"
  kill -9 "$RUN"
  wait "$RUN" 2>/dev/null || true
  wait_for 60 "the host scripts have exited" scripts_exited
}

# killed_when_marked ARGS...: runs quorate, and kills it once all members have their marker files but before any data is
# replaced.
killed_when_marked() {
  touch "$WORK/before-markers"
  in_background "$@"
  journal_reaches "$RUN" 1 "$(entry_of intent mark-replacement)"
  kill -STOP "$RUN"
  # Scripts that have started keep running on the hosts. Resume quorate briefly until it has started the rest.
  until sleep 0.3 && [[ $(find "$SPEC"/members/m? -maxdepth 1 -name 'data.quorate-replacing' -newer "$WORK/before-markers" | wc -l) == 3 ]]; do
    kill -CONT "$RUN" || fail "quorate exited before it had marked all members: $(tail -n 5 "$WORK/run")"
    sleep 0.01
    kill -STOP "$RUN"
  done
  kill -9 "$RUN"
  wait "$RUN" 2>/dev/null || true
}
