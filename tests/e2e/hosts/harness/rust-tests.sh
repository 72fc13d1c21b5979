#!/usr/bin/env bash
# Runs the runtime module's Rust tests against a lab host, over SSH as a sudo user: units that start, crash, hang or are
# masked.
# suite: full
set -euo pipefail
. "$(dirname "$0")/../../../prelude.sh"

mkdir "$WORK/etcd"
for version in 3.1.20 3.2.32; do
  ln -s "$("$TESTS/fixtures/get" "$version")" "$WORK/etcd/$version"
done
cd "$REPO"
"${QUORATE_CARGO:-cargo}" test --locked --lib --no-run >"$WORK/build" 2>&1 || fail "$(tail -n 20 "$WORK/build")"
"$TESTS/tools/ignored-tests" "needs etcd and a lab" >"$WORK/names"
mapfile -t names <"$WORK/names"
start_lab 1
QUORATE_TEST_LAB=$LAB_DIR QUORATE_TEST_ETCD=$WORK/etcd "${IN_NET[@]}" \
  "${QUORATE_CARGO:-cargo}" test --locked --lib -- --nocapture --test-threads=1 --ignored --exact "${names[@]}" >"$WORK/log" 2>&1 ||
  fail "$(tail -n 60 "$WORK/log")"
grep -E '^test result: ok\. [1-9]' "$WORK/log" || fail "no test ran: $(tail -n 5 "$WORK/log")"
