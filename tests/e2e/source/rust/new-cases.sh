#!/usr/bin/env bash
# Runs the property tests with the night's seed.
# suite: nightly
PROPTEST_RNG_SEED=${QUORATE_TEST_SEED:-0} exec "${QUORATE_CARGO:-cargo}" test --locked --lib -- --quiet
