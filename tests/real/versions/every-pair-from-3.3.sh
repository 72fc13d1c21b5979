#!/usr/bin/env bash
# The rungs from 3.3 on, each by itself.
# suite: full
# runs: first
exec "$(dirname "${BASH_SOURCE[0]}")/every-pair.sh" from-3.3
