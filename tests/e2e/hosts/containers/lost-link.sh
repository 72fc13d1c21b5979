#!/usr/bin/env bash
# Upgrades containers through a vanished controller and a lost link. QUORATE_TEST_LAYOUT chooses another layout.
# suite: sampled
# shellcheck source=tests/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../../lib.sh"
# shellcheck source=tests/support/lib.sh
. "$TESTS/support/lib.sh"
# shellcheck source=tests/support/containers.sh
. "$TESTS/support/containers.sh"
# shellcheck source=tests/support/link.sh
. "$TESTS/support/link.sh"

start_lab 3 --containers
lab_install containers 3.5.37 "${QUORATE_TEST_LAYOUT:-bare-docker,bare-podman,bare-docker}" --preload 3.6.18 --set enable-v2=false
import_lab link
survives_on_lab_hosts
