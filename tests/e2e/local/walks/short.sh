#!/usr/bin/env bash
# Takes one short random walk on plain processes.
# suite: full
# shellcheck source=tests/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../../lib.sh"
# shellcheck source=tests/support/walks.sh
. "$TESTS/support/walks.sh"

walker run --steps 4 7
