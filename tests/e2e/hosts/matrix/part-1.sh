#!/usr/bin/env bash
# Runs part 1 of the fault matrix.
# suite: full
exec "$(dirname "${BASH_SOURCE[0]}")/../../../matrix/run" --part 1/6 '*'
