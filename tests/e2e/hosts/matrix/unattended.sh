#!/usr/bin/env bash
# Leaves faults of the matrix to the service of `maintain`, in one layout: every third, or with --exhaustive all.
# suite: full
# runs: first
every=3
[[ -z ${QUORATE_TEST_EXHAUSTIVE:-} ]] || every=1
QUORATE_MATRIX_UNATTENDED=1 exec "$(dirname "${BASH_SOURCE[0]}")/../../../matrix/run" --sample "$every" 'flags/*'
