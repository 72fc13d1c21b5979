# shellcheck shell=bash
# Shared helpers for the tests that change members. Source it after tests/support/lib.sh.

# use_members_spec NAME RELEASE [LINE...]: a process spec with ports for m1 to m5.
use_members_spec() {
  local ports
  use_process_spec "$1" "release = \"$2\"" 'soak = "0s"' "${@:3}"
  mapfile -t ports < <("$TESTS/tools/free-ports" 10 | grep -vwFf <(grep -oE '\b[0-9]{4,5}\b' "$SPEC/test.auto.hclvars"))
  sed -i "/^ports = /s/ }\$/, m4_client = ${ports[0]}, m4_peer = ${ports[1]}, m5_client = ${ports[2]}, m5_peer = ${ports[3]} }/" \
    "$SPEC/test.auto.hclvars"
}

# declare_members "PRESENT..." ["ABSENT..."]
declare_members() {
  jq -nr --arg present "$1" --arg absent "${2-}" \
    '"members = \($present + " " + $absent | [scan("\\w+")])\nabsent = \($absent | [scan("\\w+")])"' >"$SPEC/members.auto.hclvars"
}

# Prints the member list as MEMBER reports it.
member_list() { etcdctl_at "$(endpoint "$1")" member list "${@:2}"; }
# id_of NAME MEMBER: prints the ID under which MEMBER lists NAME.
id_of() { member_list "$2" | awk -F', ' -v name="$1" '$3 == name { print $1 }'; }

# has_voters NAME...: checks that exactly these members run, that they are the whole member list, and that nothing is left
# to do.
has_voters() {
  assert_eq "$(member_list "$1" | awk -F', ' '{ print $3 ($6 == "true" ? "(learner)" : "") }' | sort | xargs)" "$*" "member list"
  assert_eq "$(running | awk -F/ '{ print $(NF - 1) }' | xargs)" "$*" "running members"
  run_expect 0 quorate plan -detailed-exitcode
}
