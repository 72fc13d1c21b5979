#!/usr/bin/env bash
# Runs part 1 of the fault matrix.
# suite: full
# runs: first
exec "$(dirname "${BASH_SOURCE[0]}")/../../../matrix/suite" 1/3
