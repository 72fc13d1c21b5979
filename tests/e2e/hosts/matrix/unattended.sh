#!/usr/bin/env bash
# Leaves the faults of the matrix to the service of `maintain`, in one layout.
# suite: nightly
QUORATE_MATRIX_UNATTENDED=1 exec "$(dirname "${BASH_SOURCE[0]}")/../../../matrix/run" 'flags/*'
