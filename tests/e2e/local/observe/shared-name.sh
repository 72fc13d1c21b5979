#!/usr/bin/env bash
# `import` explains two members that have the same name, which no spec can declare.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
use_process_spec names
apply 3.5.37
stop_manually m2
sed -i 's/^--name=m2$/--name=m1/' "$SPEC/members/m2/args"
start_manually m2
wait_for 30 "m2 responds" responds m2

run_expect 1 quorate import -out=- -external "$(endpoint m3)"
assert_contains "$ERR" "two members of the cluster are named m1"
assert_contains "$ERR" "restart one of them with a different --name"
