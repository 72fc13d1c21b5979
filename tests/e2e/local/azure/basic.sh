#!/usr/bin/env bash
# Runs stores/basic.sh against Azurite.
# suite: full
STORE_KIND=azure exec "$(dirname "${BASH_SOURCE[0]}")/../stores/basic.sh" "$@"
