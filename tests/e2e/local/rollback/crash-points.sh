#!/usr/bin/env bash
# Kills the controller at points throughout the rollback, and runs the command again.
# killed.sh tries a sample of them.
# suite: exhaustive
# runs: first
exec "$(dirname "${BASH_SOURCE[0]}")/../../../bench/crash-points.sh" rollback sample
