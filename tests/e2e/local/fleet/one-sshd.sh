#!/usr/bin/env bash
# `drift -all` finds nothing in 30 healthy clusters that it reaches through one sshd with the default MaxStartups.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support fleet

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20
SSHD_MAX_STARTUPS=10:30:100 start_sshd sshd 127.0.0.1
use_fleet_spec
for number in {1..30}; do
  CONNECTION="connection \"ssh\" { config_file = \"$WORK/sshd/ssh_config\" }" add_cluster "c$number"
done
run_expect 0 fleet apply -all -auto-approve

run_expect 0 fleet drift -all -parallelism=30 -json
assert_eq "$(outcomes | grep -o '=no-drift' | wc -l)" 30 "clusters without drift"
assert_not_contains "$(<"$WORK/sshd/log")" "drop connection"
