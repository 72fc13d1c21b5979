# shellcheck shell=bash
# Shared helpers for the tests of `recover` on plain processes. Source it after tests/support/members.sh.

# ctl MEMBER ARG...: runs etcdctl against one member.
ctl() { etcdctl_at "$(endpoint "$1")" "${@:2}"; }

# lose_data MEMBER...: kills the members and deletes their data.
lose_data() {
  local member
  for member in "$@"; do
    stop_manually "$member" KILL
    rm -r "$SPEC/members/$member/data/member"
  done
}

# is_recovered KEY VALUE: checks that all three members serve the key, and that none is left with force-new-cluster.
is_recovered() {
  local member
  has_voters m1 m2 m3
  for member in m1 m2 m3; do
    assert_eq "$(ctl "$member" get "$1" --print-value-only)" "$2" "$1 on $member"
    assert_no_match "$member is still forced" -l force-new-cluster "$SPEC/members/$member/args" "/proc/$(pid_of "$member")/cmdline"
  done
}
