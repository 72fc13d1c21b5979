#!/usr/bin/env bash
# Without `soak`, a member that is done stays under watch. If it crashes and its supervisor starts it again, no other is stopped.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support members recover

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
use_process_spec evidence 'release = "3.5.37"' 'verify = "hash"'
sed -i '/^    soak /d' "$SPEC/cluster.hcl"
run_expect 0 quorate apply -auto-approve

# The hook holds the run before the second member's stop.
# shellcheck disable=SC2016 # the hook's shell expands this
printf '%s\n' '[ -e first ] || { echo "$QUORATE_MEMBER" >first; exit; }' 'mv hold held 2>/dev/null || exit 0' \
  'while [ -e held ]; do sleep 0.1; done' >"$SPEC/hold.sh"
add_to_cluster 'hook "before_stop" {\n    on = "controller"\n    command = ["sh", "hold.sh"]\n  }'
touch "$SPEC/hold"
start_writer evidence "$(endpoints)" --api v3

in_background apply -auto-approve -var release=3.6.18
wait_for 60 "the second turn" test -e "$SPEC/held"
first=$(<"$SPEC/first")
stop_manually "$first" KILL
start_manually "$first"
wait_for 30 "$first is back" ctl "$first" endpoint health
before=$(running)
rm "$SPEC/held"
run_ended 1
assert_contains "$(<"$WORK/run")" "$first has restarted since this run started it"
assert_eq "$(running)" "$before" "the processes"

log "the next run goes on"
apply 3.6.18
assert_contains "$APPLIED" "commits, and reaches its peers"
at_version 3.6.18
stop_writer evidence
