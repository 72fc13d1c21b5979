#!/usr/bin/env bash
# A release is signed with a key made as CONTRIBUTING.md describes. The install page's commands accept it, and reject
# changed files and another key's signature. syft can read the SBOM, which lists only the binary's crates.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support package

dist=$WORK/dist
download=$WORK/download
create_key=$(documented CONTRIBUTING.md "ssh-keygen -t")
verify=$(install_command "ssh-keygen -Y verify")

# sign DIR KEY_OWNER SIGNERS_OWNER
sign() {
  RELEASE_SIGNING_KEY=$(<"$WORK/$2/quorate-release-key") "$REPO/.ci/sign" "$1" "$WORK/$3/.ci/allowed_signers"
}

# A user downloads only one of the artifacts.
download_tarball() {
  cp "$dist/$tarball" "$dist"/SHA256SUMS* "$WORK/maintainer/.ci/allowed_signers" "$download/"
}

for owner in maintainer other; do
  mkdir -p "$WORK/$owner/.ci"
  run_expect 0 env -C "$WORK/$owner" HOME="$WORK/$owner" sh -ec "$create_key"
done
run_expect 0 "$REPO/.ci/package" --out "$dist" --binary "$QUORATE" tarball sbom
tarball=$(basename "$dist"/*.tar.gz)
sbom=$(echo "$dist"/*.cdx.json)

log "signing needs the key that users verify with"
run_expect 1 env -u RELEASE_SIGNING_KEY "$REPO/.ci/sign" "$dist" "$WORK/maintainer/.ci/allowed_signers"
assert_contains "$ERR" "RELEASE_SIGNING_KEY is not set"
run_expect 1 sign "$dist" maintainer missing
assert_contains "$ERR" "allowed_signers does not exist"
run_expect 1 sign "$dist" other maintainer
assert_contains "$ERR" "does not list the key"
assert_no_file "$dist/SHA256SUMS.sig"
run_expect 0 sign "$dist" maintainer maintainer
assert_contains "$(<"$dist/SHA256SUMS")" "${sbom##*/}"

log "an intact download"
mkdir "$download"
cd "$download"
download_tarball
run_expect 0 sh -c "$verify"
assert_contains "$OUT" "$tarball: OK"
run_expect 0 sh -c "${verify/sha256sum/shasum -a 256}"
assert_contains "$OUT" "$tarball: OK"

log "a changed file"
echo tampered >>"$tarball"
run_expect 1 sh -c "$verify"
assert_contains "$OUT" "$tarball: FAILED"

log "with matching checksums"
sha256sum "$tarball" >SHA256SUMS
run_expect 255 sh -c "$verify"
assert_not_contains "$OUT$ERR" ": OK"

log "and a signature by another key"
run_expect 0 sign "$download" other other
run_expect 255 sh -c "$verify"
assert_not_contains "$OUT$ERR" ": OK"

log "a file that the checksums do not list"
download_tarball
mv "$tarball" quorate-unlisted.tar.gz
run_expect 1 sh -c "$verify"

log "the SBOM"
use_syft
assert_eq "$(json "$sbom" .metadata.component.version)" "$(quorate_version)" "the SBOM's version"
"$SYFT" convert -q "$sbom" -o purls | sort >"$WORK/listed"
"$SYFT" scan -q --from file "$REPO/Cargo.lock" -o purls | sort >"$WORK/locked"
assert_no_output "crates that are not in Cargo.lock" comm -23 "$WORK/listed" "$WORK/locked"
for linked in tokio rustls aws-lc-sys; do
  assert_contains "$(<"$WORK/listed")" "pkg:cargo/$linked@"
done
for unlinked in proptest protox windows-sys; do
  assert_not_contains "$(<"$WORK/listed")" "pkg:cargo/$unlinked@"
done
