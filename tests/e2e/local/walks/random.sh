#!/usr/bin/env bash
# Takes random walks of ten steps on plain processes.
# suite: nightly 1 20
# suite: nightly 21 40
# suite: nightly 41 60
# suite: nightly 61 80
. "$(dirname "$0")/../../../prelude.sh"
use_support walks

walker run "$(seeds "$@")"
