#!/usr/bin/env bash
# Upgrades static pods through a vanished controller and a lost link.
# suite: sampled
# shellcheck source=tests/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../../lib.sh"
# shellcheck source=tests/support/lib.sh
. "$TESTS/support/lib.sh"
# shellcheck source=tests/support/pods.sh
. "$TESTS/support/pods.sh"
# shellcheck source=tests/support/link.sh
. "$TESTS/support/link.sh"

start_lab 3 --containers
lab_install static-pods 3.5.37 --cgroup-driver cgroupfs
"$TESTS/lab/registry" 3.6.18
import_pods h1
survives_on_lab_hosts
for host in h1 h2 h3; do assert_pod "$host" 3.6.18; done
