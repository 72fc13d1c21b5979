#!/usr/bin/env bash
# The project's GitHub Actions workflows and the example pass actionlint, and pin each action by its commit.
# suite: default
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"

bin=$("$TESTS/fixtures/conda" actionlint=1.7.12)
cd "$REPO"
echo 'self-hosted-runner: { labels: [quorate-plan, quorate-apply] }' >"$WORK/actionlint.yaml"
run_expect 0 "$bin/actionlint" -config-file "$WORK/actionlint.yaml" .github/workflows/*.yml examples/github-actions/*.yml

# The owner of an action can move its tags.
run_expect 0 grep -hE '^ *(- )?uses: [^.]' .github/workflows/*.yml examples/github-actions/*.yml
run_expect 1 grep -vE '@[0-9a-f]{40} # v' <<<"$OUT"
