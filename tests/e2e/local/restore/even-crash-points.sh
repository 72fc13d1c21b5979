#!/usr/bin/env bash
# Kills the controller at every even point of the restore, and runs the command again.
# suite: full
# runs: first
exec "$(dirname "${BASH_SOURCE[0]}")/../../../bench/crash-points.sh" restore 2 2
