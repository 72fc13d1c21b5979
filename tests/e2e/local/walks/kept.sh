#!/usr/bin/env bash
# Replays the routes that have found a fault: every fourth, or with --exhaustive all.
# suite: full
# runs: first
# shellcheck source=tests/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../../lib.sh"
# shellcheck source=tests/support/walks.sh
. "$TESTS/support/walks.sh"

mapfile -t routes < <(sample_every 4 "$TESTS"/tools/walker/routes/processes-*.json)
walker replay "${routes[@]}"
