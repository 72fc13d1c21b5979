#!/usr/bin/env bash
# Runs two of the cases of the fault matrix in which no data is damaged, by following the advice of `status`.
# suite: full
exec "$(dirname "${BASH_SOURCE[0]}")/../../../matrix/run" env/link-dropped/3.5 non-root/wrong-owner/3.6
