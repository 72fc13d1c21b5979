#!/usr/bin/env bash
# A multi-version upgrade waits between rungs if the spec sets rung_soak, and Ctrl-C ends it there.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

"$TESTS/fixtures/release-dir" "$RELEASES" 3.2.32 3.3.27 3.4.23
use_process_spec soak 'soak = "0s"' 'verify = "hash"'
apply 3.2.32
sed -i 's/^  rollout {/&\n    rung_soak = "1h"/' "$SPEC/cluster.hcl"
run_expect 2 quorate plan -detailed-exitcode -var release=3.4.23
assert_contains "$OUT" "stage 2 of 2: version 3.3.27 -> 3.4.23, after 1h"
in_background apply -auto-approve -var release=3.4.23
wait_for 90 "the wait" grep -q "the next stage, to 3.4.23, starts in 1h (rung_soak)" "$WORK/run"
kill -INT "$RUN"
run_ended 130
at_version 3.3.27
