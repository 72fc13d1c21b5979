#!/usr/bin/env bash
# The project's GitHub Actions workflows and the example pass actionlint.
# shellcheck source=tests/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../../lib.sh"

command -v micromamba >/dev/null || skip "needs micromamba, to install actionlint from conda-forge"
bin=$("$TESTS/fixtures/conda" actionlint=1.7.12)
cd "$REPO"
run_expect 0 "$bin/actionlint" .github/workflows/*.yml examples/github-actions/*.yml
