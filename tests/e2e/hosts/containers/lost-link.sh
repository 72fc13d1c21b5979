#!/usr/bin/env bash
# Upgrades containers through a vanished controller and a lost link. QUORATE_TEST_LAYOUT chooses another layout.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support containers link

start_lab 3 --containers
lab_install containers 3.5.37 "${QUORATE_TEST_LAYOUT:-bare-docker,bare-podman,bare-docker}" --preload 3.6.18 --set enable-v2=false
import_lab link
survives_on_lab_hosts
