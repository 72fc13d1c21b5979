#!/usr/bin/env bash
# Runs stores/compressed.sh against Azurite.
# suite: sampled
STORE_KIND=azure exec "$(dirname "${BASH_SOURCE[0]}")/../stores/compressed.sh" "$@"
