#!/usr/bin/env bash
# Takes random walks of ten steps on adopted systemd members.
# suite: full
# runs: first
# shellcheck source=tests/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../../lib.sh"
# shellcheck source=tests/support/walks.sh
. "$TESTS/support/walks.sh"

need_root
walker run --layouts flags,env,file,file-vars,non-root "$(seeds 1 20)"
