#!/usr/bin/env bash
# Runs rows of the fault matrix. The arguments are those of tests/matrix/run.
# suite: full --advice env/db-truncated/3.6 env/link-dropped/3.5 non-root/wrong-owner/3.6
# suite: nightly --part 1/6 *
# suite: nightly --part 2/6 *
# suite: nightly --part 3/6 *
# suite: nightly --part 4/6 *
# suite: nightly --part 5/6 *
# suite: nightly --part 6/6 *
# suite: nightly --advice --part 1/6 *
# suite: nightly --advice --part 2/6 *
# suite: nightly --advice --part 3/6 *
# suite: nightly --advice --part 4/6 *
# suite: nightly --advice --part 5/6 *
# suite: nightly --advice --part 6/6 *
# needs: micromamba
exec "$(dirname "${BASH_SOURCE[0]}")/../../../matrix/run" "$@"
