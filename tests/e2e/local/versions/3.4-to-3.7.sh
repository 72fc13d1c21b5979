#!/usr/bin/env bash
# Three rungs in one apply, from 3.4.23 to 3.7.5, on an idle cluster that was created on 3.4 and has received health
# requests. Each request left a log entry that makes 3.6 and 3.7 exit.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

"$TESTS/fixtures/release-dir" "$RELEASES" 3.4.23 3.5.37 3.6.18 3.7.5
use_process_spec one_apply 'soak = "0s"' 'verify = "hash"'
apply 3.4.23
put_data_v3
data=$(data_v3)
send_health_requests
before=$(journals)
start_writer upgrade "$(endpoints)" --api v3
apply 3.7.5
stop_writer upgrade
assert_eq "$(($(journals) - before))" 3 "runs, one for each rung"
at_version 3.7.5
assert_eq "$(data_v3)" "$data" "v3 data"
