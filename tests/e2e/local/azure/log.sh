#!/usr/bin/env bash
# Runs stores/log.sh against Azurite.
# suite: nightly
STORE_KIND=azure exec "$(dirname "${BASH_SOURCE[0]}")/../stores/log.sh" "$@"
