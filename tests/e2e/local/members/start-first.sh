#!/usr/bin/env bash
# A stopped member is started although a voter that never started keeps everything else from being planned.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance certificates containers urls

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
use_process_spec start-first 'release = "3.5.37"' 'soak = "0s"' 'verify = "hash"'
converge
ENDPOINTS=$(endpoint m2)
wait_for 30 "a voter is added" lab_etcdctl member add ghost "--peer-urls=http://127.0.0.1:$("$TESTS/tools/free-ports" 1)"
stop_manually m1
run_expect 1 lab_etcdctl --command-timeout=2s put key lost

run_expect 1 quorate apply -auto-approve
assert_contains "$OUT" "(start-first)"
assert_contains "$ERR" "Nothing else was changed."
run_expect 0 lab_etcdctl put key written
