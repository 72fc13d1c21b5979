#!/usr/bin/env bash
# Runs part 3 of the fault matrix.
# suite: full
# runs: first
exec "$(dirname "${BASH_SOURCE[0]}")/../../../matrix/suite" 3/3
