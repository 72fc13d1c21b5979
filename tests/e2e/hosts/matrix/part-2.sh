#!/usr/bin/env bash
# Runs part 2 of the fault matrix.
# suite: full
exec "$(dirname "${BASH_SOURCE[0]}")/../../../matrix/run" --part 2/6 '*'
