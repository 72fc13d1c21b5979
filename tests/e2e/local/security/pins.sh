#!/usr/bin/env bash
# The members get the programs of the pinned archive, whatever the cache contains. A cache that cannot be checked is a warning.
# suite: default
. "$(dirname "$0")/../../../prelude.sh"

export XDG_STATE_HOME=$WORK/state-home
"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
real=$("$TESTS/fixtures/get" 3.5.37)/etcd
use_process_spec pins 'release = "3.5.37"' 'members = ["m1"]'
sed -i "s|^ *sha256sums = .*|sha256 = \"$(cut -c1-64 "$RELEASES/SHA256SUMS")\"|" "$SPEC"/*.hcl
run_expect 0 quorate plan
assert_contains "$OUT" "(pinned in the spec)"
cached=$(echo "$SPEC"/.quorate/cache/releases/3.5.37-*)

# Appends to the cached etcd, and corrects every record of its digest.
edit_cache() {
  local old
  old=$(sha256sum <"$cached/etcd" | cut -c1-64)
  echo marker >>"$cached/etcd"
  sed -i "s/$old/$(sha256sum <"$cached/etcd" | cut -c1-64)/g" "$cached/release.json" "$SPEC/.quorate/cache/digests.json"
}

log "offline, the archive in the cache repairs it"
mv "$RELEASES" "$WORK/away"
edit_cache
run_expect 0 quorate plan
assert_not_contains "$OUT" release-checksum
cmp "$cached/etcd" "$real"

log "offline, a cache without an archive, as from 0.3.0, is used with a warning"
rm "$cached/archive.tar.gz" "$SPEC/.quorate/cache/digests.json"
run_expect 0 quorate plan
assert_contains "$OUT" "(release-checksum)"
assert_not_contains "$OUT" "(pinned in the spec)"

log "with its source, such a cache is not believed"
mv "$WORK/away" "$RELEASES"
edit_cache
run_expect 0 quorate apply -auto-approve
assert_not_contains "$OUT" release-checksum
cmp "$SPEC/members/m1/etcd" "$real"
