#!/usr/bin/env bash
# 3.5 to 3.4, which etcd has no call for: 3.4 members that are told by an option to
# bear a 3.5 cluster, which quorate sets with their binary and takes away on the way
# up. From 3.6.14 in one declaration, under a writing client; killed after one
# member, a change of mind, finished; up again. Needs 3.4.32 or later.
# suite: full
# shellcheck source=tests/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../lib.sh"
# shellcheck source=tests/specs/lib.sh
. "$TESTS/specs/lib.sh"

option=--next-cluster-version-compatible=true

# set_on NUMBER: of so many members the file has the option.
set_on() { assert_eq "$(cat "$SPEC"/members/m?/args | grep -cxF -- "$option" || true)" "$1" "members with $option"; }

# killed_after_one VERSION: apply, killed when the first member runs the version.
killed_after_one() {
  in_background apply -auto-approve -var "release=$1"
  journal_reaches "$RUN" 1 "$(entry_of outcome start)"
  kill -9 "$RUN"
  wait "$RUN" 2>/dev/null || true
  wait_for 60 "what it had begun has ended" scripts_ended
  for member in m1 m2 m3; do [[ -n $(pid_of "$member") ]] || start_by_hand "$member"; done
  for member in m1 m2 m3; do wait_for 20 "$member answers" answers "$member"; done
}

"$TESTS/fixtures/get" 3.4.45 >/dev/null || skip "etcd 3.4.32 or later is only to be had from upstream's releases, which are not reached"
"$TESTS/fixtures/release-dir" "$RELEASES" 3.4.45 3.5.33 3.6.14
use_process_spec down 'soak = "0s"' 'settings = { snapshot-count = "2000" }'
apply 3.6.14
put_data_v3
v3=$(data_v3)

say "only where settings may be changed"
refused 3.4.45 downgrade-3.5-3.4 'settings = "rewrite"' "declare 3.5.33, to stop before this rung"
echo 'settings_policy = "rewrite"' >>"$SPEC/test.auto.hclvars"

say "two minors down"
start_writer down "$(endpoints)" --api v3
apply 3.4.45
at_version 3.4.45
set_on 3
assert_eq "$(data_v3)" "$v3" "v3 data"

say "up again: the option goes with the binary"
apply 3.5.33
at_version 3.5.33
set_on 0

say "down, killed after one member, and a change of mind"
killed_after_one 3.4.45
set_on 1
apply 3.5.33
at_version 3.5.33
set_on 0

say "down, killed after one member, and finished"
killed_after_one 3.4.45
apply 3.4.45
at_version 3.4.45
set_on 3
stop_writer down
assert_eq "$(data_v3)" "$v3" "v3 data"
