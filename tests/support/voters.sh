# shellcheck shell=bash
# Helpers for the tests of stale raft voters. Source it after lib.sh, maintenance.sh and members.sh of tests/support.

# create_for_replay NAME: creates a 3.6 cluster of processes. Its log soon has more entries than the lowered snapshot-count,
# so a restart with that count saves a snapshot after the first megabyte of the replay.
create_for_replay() {
  "$TESTS/fixtures/release-dir" "$RELEASES" 3.6.18
  use_members_spec "$1" 3.6.18 'verify = "hash"' 'settings_policy = "rewrite"' 'settings = { snapshot-count = "1500" }'
  run_expect 0 quorate apply -auto-approve
}

fill_first_batch() {
  "$LOAD" fill "$(endpoint m1)" --prefix=/small/ --keys=600 --value-size=1 --batch=1 --workers=16 >/dev/null
  put_megabyte filler
  put_megabyte filler
}

lower_snapshot_count() { set_variable settings '{ snapshot-count = "500" }'; }

# Adds a voter that never starts, and removes it late in the log.
add_and_remove_voter() {
  wait_for 30 "a voter is added" m1_etcdctl member add ghost --peer-urls=http://127.0.0.1:1
  fill_first_batch
  wait_for 30 "it is removed" m1_etcdctl member remove "$(m1_etcdctl member list | awk -F , '/unstarted/ { print $1 }')"
}

# Its last thread may hold the ports for longer than its link to the binary.
kill_member() {
  local pid
  pid=$(pid_of "$1")
  kill -KILL "$pid"
  wait_for 20 "$1 has exited" has_no_threads "$pid"
}
has_no_threads() { [[ $(find "/proc/$1/task" -mindepth 1 -maxdepth 1 2>/dev/null | wc -l) -le 1 && ! -e /proc/$1/exe ]]; }

# restart_by_hand MEMBER...: restarts each in turn, with the lowered snapshot-count.
restart_by_hand() {
  local member
  lower_snapshot_count
  for member in "$@"; do
    kill_member "$member"
    sed -i 's/^--snapshot-count=.*/--snapshot-count=500/' "$SPEC/members/$member/args"
    start_manually "$member"
    # It is not healthy if its raft does not know the leader.
    wait_for 20 "$member serves" curl -fsS -m 2 "$(endpoint "$member")/version"
  done
}

# lead MEMBER: makes it the leader.
lead() { wait_for 20 "$1 leads" transfer_to "$1"; }
transfer_to() {
  local etcdctl id member
  etcdctl=$("$TESTS/fixtures/get" 3.5.37)/etcdctl
  id=$("$etcdctl" --endpoints "$(endpoint "$1")" endpoint status | cut -d ' ' -f 2 | tr -d ,)
  for member in "$SPEC"/members/m?; do
    if "$etcdctl" --endpoints "$(endpoint "${member##*/}")" move-leader "$id"; then return; fi
  done
  false
}

listed_voters() { m1_etcdctl member list | cut -d, -f1 | sort | xargs; }

# Prints the voters that the member's raft has logged last.
raft_voters_of() {
  local ids
  read -ra ids < <(sed -n 's/.*switched to configuration voters=(\([0-9 ]*\)).*/\1/p' "$SPEC/members/$1/log" | tail -n 1) || return
  printf '%x\n' "${ids[@]}" | sort | xargs
}

assert_raft_has_listed_voters() {
  local member
  for member in m1 m2 m3; do assert_eq "$(raft_voters_of "$member")" "$(listed_voters)" "the voters of $member"; done
}

# assert_tolerates_loss_of MEMBER
assert_tolerates_loss_of() {
  kill_member "$1"
  wait_for 30 "a write without $1" m1_etcdctl put probe value
  start_manually "$1"
  wait_for 30 "$1 is healthy" responds "$1"
}
