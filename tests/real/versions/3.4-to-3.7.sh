#!/usr/bin/env bash
# Three rungs by one apply, 3.4.23 to 3.7.1, on a quiet cluster that was born on 3.4 and was asked for its health all its
# life: each of these questions has left an entry in its log on which 3.6 and 3.7 end.
# suite: full
# shellcheck source=tests/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../lib.sh"
# shellcheck source=tests/specs/lib.sh
. "$TESTS/specs/lib.sh"

"$TESTS/fixtures/release-dir" "$RELEASES" 3.4.23 3.5.33 3.6.14 3.7.1
use_process_spec one_apply 'soak = "0s"' 'verify = "hash"'
apply 3.4.23
put_data_v3
data=$(data_v3)
ask_for_health
before=$(journals)
start_writer climb "$(endpoints)" --api v3
apply 3.7.1
stop_writer climb
assert_eq "$(($(journals) - before))" 3 "runs, one for each rung"
at_version 3.7.1
assert_eq "$(data_v3)" "$data" "v3 data"
