#!/usr/bin/env bash
# With a large database, waits are long and are reported, and nothing fails. For a gigabyte, run
# tests/bench/large-data.sh manually.
# suite: nightly
export QUORATE_PROFILE=debug
free=$(df -Pk "${TMPDIR:-/tmp}" | awk 'NR == 2 { print $4 }')
if ((free < 6 * 1024 * 1024)); then
  echo "SKIP-CANNOT: 6 GB of disk are needed, $((free / 1048576)) GB are free"
  exit 77
fi
exec "$(dirname "${BASH_SOURCE[0]}")/../../../bench/large-data.sh" 256
