#!/usr/bin/env bash
# Runs part 3 of the fault matrix without a spec, by following the advice of `status`.
# suite: full
exec "$(dirname "${BASH_SOURCE[0]}")/../../../matrix/run" --advice --part 3/6 '*'
