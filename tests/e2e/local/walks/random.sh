#!/usr/bin/env bash
# Takes random walks of ten steps on plain processes.
# suite: full
# runs: first
. "$(dirname "$0")/../../../prelude.sh"
use_support walks

walker run "$(seeds 1 80)"
