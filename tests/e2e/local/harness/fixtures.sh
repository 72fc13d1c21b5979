#!/usr/bin/env bash
# Tests how the etcd fixtures are fetched: the upstream release is used if it is available and its checksum matches,
# concurrent fetches do not interfere, and a release directory has upstream's layout.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"

arch=$([[ $(uname -m) == aarch64 ]] && echo arm64 || echo amd64)
name=etcd-v3.2.32-linux-$arch

log "a release directory"
"$TESTS/fixtures/release-dir" "$WORK/upstream/v3.2.32" 3.2.32
(cd "$WORK/upstream/v3.2.32" && sha256sum --quiet -c SHA256SUMS)
listing=$(tar -tzf "$WORK/upstream/v3.2.32/$name.tar.gz")
for file in etcd etcdctl README.md; do assert_contains "$listing" "$name/$file"; done

log "two concurrent fetches of a release"
export QUORATE_FIXTURES=$WORK/cache QUORATE_RELEASES=file://$WORK/upstream
"$TESTS/fixtures/get" 3.2.32 >"$WORK/first" &
"$TESTS/fixtures/get" 3.2.32 >"$WORK/second"
wait $!
assert_eq "$(cat "$WORK/first")" "$(cat "$WORK/second")"
dir=$(cat "$WORK/first")
assert_eq "$(cat "$dir/SOURCE")" "upstream release" source
assert_contains "$("$dir/etcd" --version)" "etcd Version: 3.2.32"
assert_file "$dir/etcdctl"
assert_no_output "partial files left" find "$WORK/cache" -name '*.part.*'

log "a release with a wrong checksum is rejected"
sed -i 's/^....../000000/' "$WORK/upstream/v3.2.32/SHA256SUMS"
rm -rf "$WORK/cache"
# Hide Go too, so that nothing is built instead.
mkdir "$WORK/nogo"
printf '#!/bin/sh\nexit 1\n' >"$WORK/nogo/go"
chmod +x "$WORK/nogo/go"
run_expect 1 env PATH="$WORK/nogo:$PATH" "$TESTS/fixtures/get" 3.2.32
assert_contains "$ERR" "SHA256SUMS lists 000000"
assert_empty "$OUT" "output for a rejected release"

log "a version without a recipe"
run_expect 1 "$TESTS/fixtures/get" 9.9.9
assert_contains "$ERR" "no recipe for etcd 9.9.9"
