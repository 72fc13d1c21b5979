#!/usr/bin/env bash
# Runs part 6 of the fault matrix.
# suite: full
exec "$(dirname "${BASH_SOURCE[0]}")/../../../matrix/run" --part 6/6 '*'
