#!/usr/bin/env bash
# Upgrades static pods through a vanished controller and a lost link.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support pods link

start_lab 3 --containers
lab_install static-pods 3.5.37 --cgroup-driver cgroupfs
"$TESTS/lab/registry" 3.6.18
import_pods h1
survives_on_lab_hosts
for host in h1 h2 h3; do assert_pod "$host" 3.6.18; done
