#!/usr/bin/env bash
# Takes a random walk of ten steps on adopted systemd members, and one past a link that drops large packets.
# suite: full
# runs: first
. "$(dirname "$0")/../../../prelude.sh"
use_support walks

need_root
walker run --layouts flags,env,file,file-vars,non-root "$(seeds 1 20)"
walker replay "$TESTS"/tools/walker/routes/env-*.json
