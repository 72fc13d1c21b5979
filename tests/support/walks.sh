# shellcheck shell=bash
# Runs the random walker. Source it after tests/lib.sh.

# walker ARG...: a failed walk leaves its steps and output in QUORATE_WALKS_OUT, or else has the end of its output printed.
walker() {
  local out=${QUORATE_WALKS_OUT:-$WORK/failed}
  TMPDIR=$WORK "$BUILD/examples/walker" --quorate "$QUORATE" --tests "$TESTS" --out "$out" "$@" && return
  tail -n 15 "$out"/*/transcript | cut -c1-200
  fail "a walk has failed"
}

# seeds FIRST LAST: prints this range of the night's hundred seeds. QUORATE_TEST_SEED is the number of the night.
seeds() {
  local base=$((${QUORATE_TEST_SEED:-0} * 100))
  echo "$((base + $1))-$((base + $2))"
}
