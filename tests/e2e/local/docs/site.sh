#!/usr/bin/env bash
# Builds the manual as .github/workflows/manual.yml does. Checks its links, and those that Quorate prints or has printed.
# suite: full
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"

# Binaries and examples up to 0.5.0 name these. Add to the list at each release, and remove nothing.
released=(docs/reference/spec.md docs/how-to/{rebuild,statefulsets,terraform,drift,maintain,kubernetes-jobs}.md
  'docs/how-to/fleets.md#sweep-in-shards' 'docs/how-to/install.md#in-a-container')
mapfile -t current < <(grep -rhoIE '\bdocs/[a-z0-9/.-]+\.md(#[a-z0-9_-]+)?' "$REPO"/{src,modules,examples} | sort -u)
assert_contains "${current[*]}" docs/reference/spec.md

bin=$("$TESTS/fixtures/conda" mdbook=0.5.2)
site=$WORK/site
export QUORATE_SOURCE_URL=https://github.example/owner/quorate/blob/main MDBOOK_OUTPUT__HTML__SITE_URL=/quorate/
run_expect 0 "$bin/mdbook" build --dest-dir "$site" "$REPO/docs"
assert_no_match "warnings of mdbook" WARN "$WORK/ERR"
run_expect 0 "$TESTS/tools/check-site" "$site" "${released[@]}" "${current[@]}"
grep -qF "$QUORATE_SOURCE_URL/examples/" "$site/how-to/create.html" || fail "no link leads to the examples"
grep -qF 'how-to/members.html#replace-a-member' "$site"/searchindex*.js || fail "the search lacks a section"

log "broken links are found"
rm "$site/glossary.html"
printf '<a href="%s"></a>\n' '#gone' "$QUORATE_SOURCE_URL/gone" >>"$site/index.html"
run_expect 1 "$TESTS/tools/check-site" "$site" docs/reference/spec.md#gone
for problem in "link to glossary.html" "link to #gone" "main/gone" "has no docs/reference/spec.md#gone" "not list docs/glossary.md"; do
  assert_contains "$ERR" "$problem"
done
