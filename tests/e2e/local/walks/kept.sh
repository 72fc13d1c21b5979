#!/usr/bin/env bash
# Replays the routes that have found a fault.
# suite: full
# runs: first
# shellcheck source=tests/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../../lib.sh"
# shellcheck source=tests/support/walks.sh
. "$TESTS/support/walks.sh"

walker replay "$TESTS"/tools/walker/routes/processes-*.json
