#!/usr/bin/env bash
# `cargo install` works from the packaged crate, which leaves out tests/, and from a git URL.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

upgrade() {
  use_process_spec "$1" 'soak = "0s"'
  apply 3.5.37
  apply 3.6.18
  assert_contains "$(curl -fsS "$(endpoint m1)/version")" '"etcdcluster":"3.6.0"'
  "$TESTS/cluster/stop" "$SPEC"
}

# This profile builds fastest, and leaves the binary of the other tests alone.
target=${BUILD%/*}
install_and_check() {
  rm -rf "$WORK/root"
  run_expect 0 cargo install --locked --profile quickstart --target-dir "$target" --root "$WORK/root" "$@"
  run_expect 0 "$WORK/root/bin/quorate" explain 3.5-3.6
  assert_contains "$OUT" "3.6"
  QUORATE=$WORK/root/bin/quorate upgrade "from$1"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
cd "$REPO"
run_expect 0 cargo package --locked --no-verify --allow-dirty --target-dir "$target"
mkdir "$WORK/crate"
tar -C "$WORK/crate" --strip-components=1 -xzf "$target/package/quorate-$("$QUORATE" -version | cut -d' ' -f2).crate"
install_and_check --path "$WORK/crate"

install_and_check --git "file://$REPO" --rev "$(git rev-parse HEAD)" quorate
