#!/usr/bin/env bash
# Kills the controller at points throughout the upgrade, and runs the command again.
# suite: full
# runs: first
exec "$(dirname "${BASH_SOURCE[0]}")/../../../bench/crash-points.sh" upgrade sample
