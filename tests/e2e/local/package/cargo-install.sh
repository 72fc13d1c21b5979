#!/usr/bin/env bash
# `cargo install` works from the packaged crate, which leaves out tests/, and from a git URL.
# suite: full
# runs: first
# shellcheck source=tests/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../../lib.sh"

# A target directory of its own, so that the binary of the other tests stays. It is outside $WORK, which may be in memory.
target=${BUILD%/*}/install-test
install_and_check() {
  rm -rf "$WORK/root"
  run_expect 0 cargo install --locked --debug --target-dir "$target" --root "$WORK/root" "$@"
  run_expect 0 "$WORK/root/bin/quorate" explain 3.5-3.6
  assert_contains "$OUT" "3.6"
}

cd "$REPO"
run_expect 0 cargo package --locked --no-verify --allow-dirty --target-dir "$target"
mkdir "$WORK/crate"
tar -C "$WORK/crate" --strip-components=1 -xzf "$target/package/quorate-$("$QUORATE" -version | cut -d' ' -f2).crate"
install_and_check --path "$WORK/crate"
install_and_check --git "file://$REPO" --rev "$(git rev-parse HEAD)" quorate
