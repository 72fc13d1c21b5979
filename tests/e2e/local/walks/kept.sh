#!/usr/bin/env bash
# Replays the routes that have found a fault: every fourth, or with --exhaustive all.
# suite: full
# runs: first
. "$(dirname "$0")/../../../prelude.sh"
use_support walks

mapfile -t routes < <(sample_every 4 "$TESTS"/tools/walker/routes/processes-*.json)
walker replay "${routes[@]}"
