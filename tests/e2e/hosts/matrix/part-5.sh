#!/usr/bin/env bash
# Runs part 5 of the fault matrix.
# suite: full
exec "$(dirname "${BASH_SOURCE[0]}")/../../../matrix/run" --part 5/6 '*'
