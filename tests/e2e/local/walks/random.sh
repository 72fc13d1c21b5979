#!/usr/bin/env bash
# Takes random walks of ten steps on plain processes.
# suite: full
# runs: first
# shellcheck source=tests/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../../lib.sh"
# shellcheck source=tests/support/walks.sh
. "$TESTS/support/walks.sh"

walker run "$(seeds 1 80)"
