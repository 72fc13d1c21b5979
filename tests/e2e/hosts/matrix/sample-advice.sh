#!/usr/bin/env bash
# Runs one case of the fault matrix without a spec, by following the advice of `status`.
# runs: first
exec "$(dirname "${BASH_SOURCE[0]}")/../../../matrix/run" --advice env/db-truncated/3.6
