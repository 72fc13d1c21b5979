#!/usr/bin/env bash
# Runs the Rust tests that try every case of a kind.
# suite: full full
# suite: nightly nightly
exec tests/tools/rust-tests "$1 suite"
