#!/usr/bin/env bash
# Runs part 2 of the fault matrix.
# suite: full
# runs: first
exec "$(dirname "${BASH_SOURCE[0]}")/../../../matrix/suite" 2/3
