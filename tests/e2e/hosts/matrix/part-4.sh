#!/usr/bin/env bash
# Runs part 4 of the fault matrix.
# suite: full
exec "$(dirname "${BASH_SOURCE[0]}")/../../../matrix/run" --part 4/6 '*'
