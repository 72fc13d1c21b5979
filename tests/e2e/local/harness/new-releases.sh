#!/usr/bin/env bash
# tools/new-releases lists what a module proxy has beyond the facts. The proxy is a directory.
# suite: full
# needs: go
. "$(dirname "$0")/../../../prelude.sh"

module=$WORK/proxy/go.etcd.io/etcd/server/v3/@v
export GOPROXY=file://$WORK/proxy GOMODCACHE=$WORK/cache GOSUMDB=off GOFLAGS=-modcacherw
mkdir -p "$module"
publish() {
  local version
  for version in "$@"; do
    echo "v$version" >>"$module/list"
    echo "{\"Version\": \"v$version\"}" >"$module/v$version.info"
    echo "module go.etcd.io/etcd/server/v3" >"$module/v$version.mod"
  done
}

run_expect 1 "$TESTS/tools/new-releases"
run_expect 0 "$QUORATE" version -json
mapfile -t known < <(jq -r '.etcd_releases[]' <<<"$OUT")
publish 3.5.9 3.7.0-rc.0 3.8.0-alpha.0 "${known[@]}"
run_expect 0 "$TESTS/tools/new-releases"
publish 3.5.100 3.8.0 3.99.0-alpha.0
run_expect 2 "$TESTS/tools/new-releases"
assert_eq "$(xargs <<<"$OUT")" "3.5.100 3.8.0 3.99.0-alpha.0"
