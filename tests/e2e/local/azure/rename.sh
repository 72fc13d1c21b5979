#!/usr/bin/env bash
# Runs stores/rename.sh against Azurite.
# suite: nightly
STORE_KIND=azure exec "$(dirname "${BASH_SOURCE[0]}")/../stores/rename.sh" "$@"
