#!/usr/bin/env bash
# Replays the routes that have found a fault on adopted systemd members.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support walks

walker replay "$TESTS"/tools/walker/routes/env-*.json
