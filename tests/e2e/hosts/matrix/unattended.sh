#!/usr/bin/env bash
# Leaves each fault of the matrix to the service of `maintain`, in one layout.
# suite: full
# runs: first
QUORATE_MATRIX_UNATTENDED=1 exec "$(dirname "${BASH_SOURCE[0]}")/../../../matrix/run" 'flags/*'
