#!/usr/bin/env bash
# Takes one short random walk on plain processes.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support walks

walker run --steps 4 7
