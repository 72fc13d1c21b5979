#!/usr/bin/env bash
# More data than copies in a moment: waits are long and say so, and nothing fails for it.
# (A gigabyte, by hand: tests/bench/large-data.sh.)
# suite: full
export QUORATE_PROFILE=debug
free=$(df -Pk "${TMPDIR:-/tmp}" | awk 'NR == 2 { print $4 }')
if ((free < 6 * 1024 * 1024)); then
  echo "SKIP-CANNOT: 6 GB of disk are needed, $((free / 1048576)) GB are free"
  exit 77
fi
exec "$(dirname "${BASH_SOURCE[0]}")/../../bench/large-data.sh" 256
