#!/usr/bin/env bash
# Measures the planner's time and memory for an upgrade across three minor versions, without any hosts.
#
#   tests/bench/planner.sh [MEMBERS]      default 1000
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
QUORATE_MEMBERS=${1:-1000} cargo test --release --lib plan::tests::large::three_rungs -- --ignored --exact --nocapture |
  grep members
