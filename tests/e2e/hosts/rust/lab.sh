#!/usr/bin/env bash
# Runs the runtime module's Rust tests against a lab host, over SSH as a sudo user: units that start, crash, hang or are
# masked.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

mkdir "$WORK/etcd"
for version in 3.1.20 3.2.32; do
  ln -s "$("$TESTS/fixtures/get" "$version")" "$WORK/etcd/$version"
done
# The lab has no route to a registry.
"${QUORATE_CARGO:-cargo}" test --locked --lib --no-run
start_lab 1
QUORATE_TEST_LAB=$LAB_DIR QUORATE_TEST_ETCD=$WORK/etcd RUST_TEST_THREADS=1 \
  "${IN_NET[@]}" "$TESTS/tools/rust-tests" "needs etcd and a lab"
