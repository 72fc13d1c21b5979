#!/usr/bin/env bash
# Tests each rung from 3.3 on separately.
# suite: full
# runs: first
exec "$(dirname "${BASH_SOURCE[0]}")/every-pair.sh" from-3.3
