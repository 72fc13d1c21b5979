#!/usr/bin/env bash
# Kills the controller at every point of a command, and runs the command again.
# suite: nightly upgrade
# suite: nightly rollback
# suite: nightly restore
exec "$(dirname "${BASH_SOURCE[0]}")/../../../bench/crash-points.sh" "$1"
