#!/usr/bin/env bash
# Leadership moves to the next member just before its turn. That member is postponed, the former leader goes first, and
# the new leader transfers leadership before it stops.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support faults

etcdctl34() { ETCDCTL_API=3 "$("$TESTS/fixtures/get" 3.4.23)/etcdctl" "$@"; }
# Prints `NAME ID IS-LEADER` for each member.
members() {
  local member
  for member in m1 m2 m3; do
    etcdctl34 --endpoints "$(endpoint "$member")" endpoint status | awk -F', ' -v name="$member" '{ print name, $2, $5 }'
  done
}
leader() { members | awk '$3 == "true" { print $1 }'; }
leads() { [[ $(leader) == "$1" ]]; }
id_of() { members | awk -v name="$1" '$1 == name { print $2 }'; }

the_next_one_leads() {
  local led next
  led=$(leader)
  begin 3.4.23
  suspend_at outcome start
  # The remaining follower, which is next in the plan.
  next=$(printf '%s\n' m1 m2 m3 | grep -vx -e "$led" -e "$(current_member)")
  etcdctl34 --endpoints "$(endpoint "$led")" move-leader "$(id_of "$next")" >/dev/null
  wait_for 10 "$next is the leader" leads "$next"
  resume
  ended 0 "is at 3.4.23"
  assert_eq "$(stopped_members | cut -d' ' -f2-)" "$led $next" "members stopped after the first"
  assert_eq "$(jq -r 'select(.entry == "outcome" and .result.detail.kind == "handed-over") | .effect.member' "$JOURNAL")" "$next" "the member that transferred leadership"
  assert_eq "$(jq -r 'select(.entry == "intent" and .effect.operation.type == "stop") | .step' "$JOURNAL" | uniq | wc -l)" 3 "stops"
  assert_no_changes 3.4.23
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.3.27 3.4.23
use_process_spec moves 'soak = "2s"' 'verify = "hash"'
apply 3.3.27
put_data_v3
start_writer moves "$(endpoints)"
the_next_one_leads
stop_writer moves
