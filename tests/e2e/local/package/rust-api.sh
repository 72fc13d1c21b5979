#!/usr/bin/env bash
# The public Rust paths and signatures of each released commit still exist, and the changelog names each type whose shape has
# changed since the latest. To add a release, list it below with its version, and run:
#
#   tests/tools/public-api list CHECKOUT | gzip -9n >tests/compat/rust-api/COMMIT.txt.gz
#
# suite: full
. "$(dirname "$0")/../../../prelude.sh"

releases=(28efd354 ed257fed fe23b9b6 fb0c7155 bb56b655 8452b4d8)
latest_version=0.3.0
public_api=$TESTS/tools/public-api recorded=$TESTS/compat/rust-api
"$public_api" list >"$WORK/current"

log "a missing function and a changed signature are both reported"
sed -e '/^quorate::cli::main is /d' -e 's/^\(quorate::cli::Exit.code is .*\)u8$/\1u16/' "$WORK/current" >"$WORK/broken"
assert_eq "$("$public_api" lost "$WORK/current" "$WORK/broken" | cut -d' ' -f1 | xargs)" "quorate::cli::Exit.code quorate::cli::main"

log "a new variant and a first private field are both reported, unless the changelog names the type"
sed -e 's/^quorate::cli::Exit has exactly (/&Another, /' -e '/^quorate::backup::Manifest has exactly /d' "$WORK/current" >"$WORK/broken"
assert_eq "$("$public_api" reshaped "$WORK/current" "$WORK/broken" /dev/null | wc -l)" 2
assert_eq "$("$public_api" reshaped "$WORK/current" "$WORK/broken" <(echo "\`backup::Manifest\`"))" quorate::cli::Exit

sed "/^## $latest_version/q" "$REPO/CHANGELOG.md" >"$WORK/changes"
"$public_api" reshaped "$recorded/${releases[-1]}.txt.gz" "$WORK/current" "$WORK/changes" >"$WORK/reshaped"
[[ ! -s $WORK/reshaped ]] || fail "these have changed their shape, and the changelog does not say so:"$'\n'"$(<"$WORK/reshaped")"

log "programs for 0.1.0 can still build these with ..other"
for type in backup::Manifest status::Status gates::Look DataDirFacts Container StaticPod; do
  name=$(sed -n "s/^quorate.*::$type names //p" "$WORK/current" | head -n 1)
  grep -q "^$name has exactly " "$WORK/current" || fail "$type has a private field"
done

for commit in "${releases[@]}"; do
  # Where two releases disagree, the latest one decides.
  "$public_api" lost "$recorded/$commit.txt.gz" "$recorded/${releases[-1]}.txt.gz" | sort >"$WORK/superseded"
  "$public_api" lost "$recorded/$commit.txt.gz" "$WORK/current" | sort | comm -23 - "$WORK/superseded" >"$WORK/lost"
  [[ ! -s $WORK/lost ]] || fail "the Rust API of $commit is broken. These no longer hold:"$'\n'"$(<"$WORK/lost")"
  echo "note: $commit: $(zcat "$recorded/$commit.txt.gz" | wc -l) facts, of which ${releases[-1]} dropped $(wc -l <"$WORK/superseded")"
done
echo "note: this tree: $(wc -l <"$WORK/current") facts"
