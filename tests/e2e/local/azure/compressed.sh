#!/usr/bin/env bash
# Runs stores/compressed.sh against Azurite.
# suite: nightly
# needs: go
STORE_KIND=azure exec "$(dirname "${BASH_SOURCE[0]}")/../stores/compressed.sh" "$@"
