#!/usr/bin/env bash
# Runs the Rust tests that need neither root nor etcd. They run in one process, in which they share the parsed knowledge.
# suite: default
set -euo pipefail

"${QUORATE_CARGO:-cargo}" test --locked --no-fail-fast -- --quiet
tests/tools/rust-tests "needs sshd" "needs shellcheck" "needs openssl"
