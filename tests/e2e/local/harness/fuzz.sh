#!/usr/bin/env bash
# Fuzzes every parser of external input for a few seconds. The saved corpus also runs as a plain test: `cargo test
# fuzzing::`.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

seconds=${QUORATE_FUZZ_SECONDS:-3}

run_expect 0 cargo fmt --check --manifest-path "$TESTS/fuzz/Cargo.toml"
start_time=$SECONDS
programs=$("$TESTS/fuzz/fuzz" build fast)
log "built in $((SECONDS - start_time)) s"

# fuzz TARGET: writes its statistics to $WORK/TARGET/figures, and any finding to $WORK/TARGET/log.
fuzz() {
  local target=$1 dir=$WORK/$1 options=()
  mkdir -p "$dir"/{new,tmp}
  [[ ! -f $TESTS/fuzz/words/$target.dict ]] || options=("-dict=$TESTS/fuzz/words/$target.dict")
  TMPDIR=$dir/tmp "$programs/$target" "$dir/new" "$TESTS/fuzz/corpus/$target" "${options[@]}" -timeout=25 -rss_limit_mb=2048 \
    "-artifact_prefix=$dir/" "-max_total_time=$seconds" -print_final_stats=1 -reload=0 >"$dir/log" 2>&1 || return 1
  echo "note: $target: $(sed -n 's/^stat::number_of_executed_units: //p' "$dir/log") inputs in $seconds s, no failures" >"$dir/figures"
}

# explain TARGET: prints a finding and how to add it to the corpus.
explain() {
  local input
  tail -n 40 "$WORK/$1/log"
  for input in "$WORK/$1"/{crash,timeout,oom,leak}-*; do
    [[ ! -f $input ]] || echo "save the input as tests/fuzz/corpus/$1/found-WHAT: base64 -d <<<'$(base64 -w 0 "$input")'"
  done
  fail "the target $1 found a bug"
}

targets=()
for file in "$TESTS"/fuzz/targets/*.rs; do targets+=("$(basename "$file" .rs)"); done
max_parallel=$(nproc)
for ((first = 0; first < ${#targets[@]}; first += max_parallel)); do
  now=("${targets[@]:first:max_parallel}")
  running=()
  for target in "${now[@]}"; do
    fuzz "$target" &
    running+=($!)
    on_exit stop_child $!
  done
  for i in "${!now[@]}"; do
    wait "${running[i]}" || explain "${now[i]}"
    cat "$WORK/${now[i]}/figures"
  done
done
