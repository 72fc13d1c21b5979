#!/usr/bin/env bash
# Runs part 3 of the fault matrix.
# suite: full
exec "$(dirname "${BASH_SOURCE[0]}")/../../../matrix/run" --part 3/6 '*'
