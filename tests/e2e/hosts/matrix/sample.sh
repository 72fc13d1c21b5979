#!/usr/bin/env bash
# Runs three cases of the fault matrix: a config file under a unit with variables, a missing data directory under a
# non-root account, and two truncated databases on systemd 219.
# suite: full
# runs: first
exec "$(dirname "${BASH_SOURCE[0]}")/../../../matrix/run" \
  file-vars/wal-corrupt/3.5 non-root/data-gone/3.5 systemd-219/db-truncated-majority/3.4
