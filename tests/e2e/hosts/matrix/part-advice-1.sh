#!/usr/bin/env bash
# Runs part 1 of the fault matrix without a spec, by following the advice of `status`.
# suite: full
exec "$(dirname "${BASH_SOURCE[0]}")/../../../matrix/run" --advice --part 1/6 '*'
