#!/usr/bin/env bash
# A member dies after the last step of a run, while its records are written. The run must not report success.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
use_process_spec ending 'release = "3.5.37"' 'soak = "0s"'
run_expect 0 quorate apply -auto-approve

# The observation for the identity record calls stat, which gives the test its moment.
mkdir "$WORK/bin"
install /dev/stdin "$WORK/bin/stat" <<SCRIPT
#!/bin/sh
if [ "\$(cat "$SPEC"/.quorate/runs/*/journal.jsonl | grep -c run-ended)" = 2 ]; then
  pkill -KILL -f "^$SPEC/members/m2/etcd"
fi
exec $(type -P stat) "\$@"
SCRIPT
PATH=$WORK/bin:$PATH run_expect 1 quorate apply -auto-approve -replace=m3
assert_no_output "the process of m2" pid_of m2
assert_output succeeded "the ending of the steps" jq -r 'select(.entry == "run-ended").ending.ending' "$(journal)"
assert_not_contains "$OUT" "Done in"
