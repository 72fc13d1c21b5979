#!/usr/bin/env bash
# Downgrades from 3.5 to 3.4, for which etcd has no API. The 3.4 members need an option to accept a 3.5 cluster, which
# quorate adds with their binary and removes on upgrade. Downgrades from 3.6.18 in one apply under a writing client,
# upgrades again, and kills a downgrade after one member, once to reverse it and once to finish it. Needs 3.4.32 or
# later.
# suite: nightly
# needs: github
. "$(dirname "$0")/../../../prelude.sh"

option=--next-cluster-version-compatible=true

# set_on NUMBER: checks that NUMBER members have the option in their args file.
count_option() { cat "$SPEC"/members/m?/args | matching -cxF -- "$option"; }
set_on() { assert_output "$1" "members with $option" count_option; }

# killed_after_one VERSION: kills an apply once the first member runs VERSION.
killed_after_one() {
  in_background apply -auto-approve -var "release=$1"
  journal_reaches "$RUN" 1 "$(entry_of outcome start)"
  kill -9 "$RUN"
  wait "$RUN" 2>/dev/null || true
  wait_for 60 "the host scripts have exited" scripts_exited
  for member in m1 m2 m3; do [[ -n $(pid_of "$member") ]] || start_manually "$member"; done
  for member in m1 m2 m3; do wait_for 20 "$member responds" responds "$member"; done
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.4.45 3.5.37 3.6.18
use_process_spec down 'soak = "0s"' 'settings = { snapshot-count = "2000" }'
apply 3.6.18
put_data_v3
v3=$(data_v3)

log "refused unless settings may be rewritten"
refused 3.4.45 downgrade-3.5-3.4 'settings = "rewrite"' "declare 3.5.37 to stop before this rung"
echo 'settings_policy = "rewrite"' >>"$SPEC/test.auto.hclvars"

log "downgrade by two minor versions"
start_writer down "$(endpoints)" --api v3
apply 3.4.45
at_version 3.4.45
set_on 3
assert_eq "$(data_v3)" "$v3" "v3 data"

log "upgrade again, which removes the option"
apply 3.5.37
at_version 3.5.37
set_on 0

log "a downgrade that is killed after one member and reversed"
killed_after_one 3.4.45
set_on 1
apply 3.5.37
at_version 3.5.37
set_on 0

log "a downgrade that is killed after one member and finished"
killed_after_one 3.4.45
apply 3.4.45
at_version 3.4.45
set_on 3
stop_writer down
assert_eq "$(data_v3)" "$v3" "v3 data"
