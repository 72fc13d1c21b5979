#!/usr/bin/env bash
# tests/run hides no test that was left out, ended early or needed a retry. It runs on a tree of tiny scripts, with stubs in
# place of cargo, the lints and apt.
. "$(dirname "$0")/../../../prelude.sh"

tree=$WORK/tree

# write_program PATH LINE...
write_program() {
  mkdir -p "${1%/*}"
  printf '%s\n' '#!/usr/bin/env bash' "${@:2}" >"$1"
  chmod +x "$1"
}
# write_script NAME LINE...
write_script() { write_program "$tree/tests/e2e/$1.sh" '. tests/lib.sh' "${@:2}"; }

# run_tests STATUS ARG...: the settings of the run that has started this script must not reach the inner one.
run_tests() {
  rm -f "$tree"/{cargo-calls,tried}
  run_expect "$1" env -i "PATH=$WORK/bin:$PATH" "HOME=$WORK" "TMPDIR=$WORK" QUORATE_TEST_JOBS=8 "$tree/tests/run" "${@:2}"
}
# row_of RESULT NAME
row_of() { grep "^$1 .*$2" <<<"$OUT"; }
assert_totals() { assert_contains "${OUT##*$'\n'}" "$1"; }

mkdir -p "$tree"/tests/{tools,fixtures,fuzz,lab}
cp "$TESTS"/{run,lib.sh,assertions.sh} "$tree/tests/"
cp "$TESTS"/tools/{shard,list-scripts,apart} "$tree/tests/tools/"
cp "$TESTS/fixtures/lib.sh" "$tree/tests/fixtures/"
touch "$tree/tests/fixtures/default-versions"
echo '[profile.dev]' | tee "$tree"/{,tests/fuzz/}Cargo.toml >/dev/null
for stub in "$tree"/tests/tools/{lacks-rust,from-conda,ignored-tests,check-assertions,check-scripts,check-imports} \
  "$tree"/tests/fixtures/{get,prometheus-tools} "$WORK"/bin/{apt-get,apt-cache,shellcheck}; do
  write_program "$stub"
done
write_program "$tree/tests/tools/linting-cargo" 'exec cargo "$@"'
# Its only test fails in parallel and passes alone.
write_program "$WORK/bin/cargo" "$(
  cat <<'STUB'
echo "$*" >>cargo-calls
case $* in
  *--no-fail-fast*) printf '%s\n' 'test racy ... FAILED' 'test result: FAILED. 0 passed; 1 failed' && exit 101 ;;
  *--test-threads=1*) echo 'test racy ... ok' ;;
esac
STUB
)"
# The runner expects a script for hosts, and a sampled one.
write_script hosts/a/sampled '# suite: sampled'
write_script local/a/whole
write_script local/a/long rest_only_in_full_suite
write_script local/a/longest rest_only_in_exhaustive_suite

log "a pattern that selects no script"
run_tests 1 a/whole a/misspelled
assert_contains "$ERR" "no script has 'a/misspelled' in its path"
assert_no_file "$tree/cargo-calls"

log "a script that is not executable"
run_expect 0 "$tree/tests/tools/shard" 1/1
assert_contains "$OUT" tests/e2e/local/a/whole.sh
chmod -x "$tree/tests/e2e/local/a/whole.sh"
run_expect 1 "$tree/tests/tools/shard" 1/1
assert_contains "$ERR" "tests/e2e/local/a/whole.sh is not executable"
run_tests 1
assert_contains "$ERR" "tests/e2e/local/a/whole.sh is not executable"
assert_no_file "$tree/cargo-calls"
chmod +x "$tree/tests/e2e/local/a/whole.sh"

log "scripts that end early"
run_tests 0 --fail-flaky local/a/
assert_file "$tree/cargo-calls"
assert_totals "4 passed, 0 failed"
assert_not_contains "$(row_of PASS whole.sh)" "first part only"
assert_contains "$(row_of PASS long.sh)" "first part only"
assert_contains "$(row_of PASS longest.sh)" "first part only"
run_tests 0 --full local/a/
assert_not_contains "$(row_of PASS long.sh)" "first part only"
assert_contains "$(row_of PASS longest.sh)" "first part only"

log "a script and a Rust test that pass only when they are retried"
write_script local/a/flaky '[[ -e tried ]] || { touch tried && exit 1; }'
run_tests 0
assert_totals " 0 failed"
assert_contains "$OUT" "Passed only when retried alone:"
assert_contains "${OUT#*Passed only when}" flaky.sh
assert_contains "${OUT#*Passed only when}" "test racy ... FAILED"
run_tests 1 --fail-flaky
assert_totals " 2 failed"
assert_contains "$(row_of FAIL flaky.sh)" "passed only when retried alone"
assert_contains "$(row_of FAIL "cargo test")" "passed only when retried alone: racy"

log "the scheduled workflows ask for that"
mapfile -t scheduled < <(grep -l '^  schedule:' "$REPO"/.github/workflows/*.yml)
commands=$(grep -E '^[^#]*(tests|[.]ci)/run\b' "${scheduled[@]}")
assert_contains "$commands" full.yml
assert_no_match "a scheduled workflow accepts flaky tests" -v -e --fail-flaky <<<"$commands"
