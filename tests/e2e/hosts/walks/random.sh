#!/usr/bin/env bash
# Takes random walks of ten steps on adopted systemd members.
# suite: nightly 1 10
# suite: nightly 11 20
. "$(dirname "$0")/../../../prelude.sh"
use_support walks

walker run --layouts flags,env,file,file-vars,non-root "$(seeds "$@")"
