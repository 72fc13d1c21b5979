# shellcheck shell=bash
# Runs the random walker. Source it after tests/lib.sh.

# walker ARG...: a failed walk leaves its steps and output in QUORATE_WALKS_OUT, or else has the end of its output printed.
walker() {
  local out=${QUORATE_WALKS_OUT:-$WORK/failed}
  TMPDIR=$WORK "$BUILD/examples/walker" --quorate "$QUORATE" --tests "$TESTS" --out "$out" "$@" && return
  tail -n 15 "$out"/*/transcript | cut -c1-200
  fail "a walk has failed"
}

# seeds FULL EXHAUSTIVE: prints a range of that many seeds, which starts after QUORATE_TEST_SEED.
seeds() {
  local count=$1 base=${QUORATE_TEST_SEED:-0}
  [[ -z ${QUORATE_TEST_EXHAUSTIVE:-} ]] || count=$2
  echo "$((base + 1))-$((base + count))"
}
