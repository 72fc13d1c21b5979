# shellcheck shell=bash
# Helpers for tests of the change log. Source it after tests/support/lib.sh.

# start_service NAME OPTION...: runs `quorate backup` in the spec's directory, with its output in $WORK/NAME.log. Sets
# SERVICE to its pid.
start_service() {
  "${IN_NET[@]}" env -C "$SPEC" "$QUORATE" backup "${@:2}" >>"$WORK/$1.log" 2>&1 </dev/null &
  SERVICE=$!
  on_exit stop_child "$SERVICE"
  on_exit tail -n 15 "$WORK/$1.log"
}
stop_service() { kill "$SERVICE" && { wait "$SERVICE" || fail "the service exited with $?"; }; }

# ranges FILTER: applies a jq filter to the ranges that can be restored.
ranges() { quorate backup list -json | jq -r ".ranges // [] | $1"; }
has_ranges() { [[ $(ranges "$1") == true ]]; }

# log_reaches REVISION [RANGES]: waits until the last of that many ranges has the revision.
log_reaches() {
  wait_for 120 "range ${2:-1} of the log has revision $1" has_ranges "length == ${2:-1} and last.last_revision >= $1"
}

revision() { ctl m1 get x -w json | jq .header.revision; }
# served_metric PORT NAME: prints a metric of the backup service.
served_metric() { curl -fsS "http://127.0.0.1:$1/metrics" | sed -n "s/^$2{.*} //p"; }

# one_member NAME VERSION [LINE...]: creates a cluster of m1 alone, whose log is stored ten times a second.
one_member() {
  "$TESTS/fixtures/release-dir" "$RELEASES" "$2"
  use_members_spec "$@"
  set_backup 'log_interval = "100ms"'
  declare_members m1
  run_expect 0 quorate apply -auto-approve
}
