#!/usr/bin/env bash
# Runs stores/faults.sh against Azurite.
# suite: nightly
STORE_KIND=azure exec "$(dirname "${BASH_SOURCE[0]}")/../stores/faults.sh" "$@"
