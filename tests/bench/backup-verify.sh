#!/usr/bin/env bash
# Measures how the duration of a verified backup grows with the number of keys. Uses three plain processes on this
# machine under a writing client, first without compaction and then with one every second.
#
#   tests/bench/backup-verify.sh [KEYS [RUNS [VERSION...]]]      defaults: 20000, 3, and 3.1.20 3.6.14
#
# Prints a table of the median times for KEYS and for ten times as many, and their ratio.
QUORATE_PROFILE=${QUORATE_PROFILE:-release}
. "$(dirname "$0")/../prelude.sh"

keys=${1:-20000} rounds=${2:-3} versions=("${@:3}")
[[ ${#versions[@]} -gt 0 ]] || versions=(3.1.20 3.6.14)
. "$TESTS/bench/lib.sh"
etcdctl=(env ETCDCTL_API=3 "$("$TESTS/fixtures/get" 3.2.32)/etcdctl" --command-timeout 30s --dial-timeout 30s)
declare -A took stall

# fill FROM TO: writes keys with 256-byte values, in transactions of 128 operations (etcd's default maximum).
fill() {
  local first url
  url=$(endpoint m1)
  for ((first = $1; first < $2; first += 128)); do
    awk -v first="$first" -v end="$2" 'BEGIN {
      print ""
      for (n = first; n < first + 128 && n < end; n++) printf "put /registry/pods/team-%d/pod-%d %0256d\n", n % 50, n, n
      print "\n"
    }' | "${etcdctl[@]}" --endpoints "$url" txn >/dev/null
  done
}

compact_every_second() {
  local revision url
  url=$(endpoint m1)
  while sleep 1; do
    revision=$("${etcdctl[@]}" --endpoints "$url" put tick x -w json | jq .header.revision)
    "${etcdctl[@]}" --endpoints "$url" compact "$revision" >/dev/null
  done
}

# measure VERSION COMPACTION SIZE: records the median duration in the manifests, from the snapshot to the last check.
measure() {
  local round dir compactor times=()
  if [[ $2 != none ]]; then
    compact_every_second &
    compactor=$!
    on_exit stop_child "$compactor"
  fi
  start_writer bench "$(endpoints)" --api v3 --workers 1 --interval-ms 20
  for ((round = 0; round < rounds; round++)); do
    run_expect 0 quorate backup -json -var "release=$1"
    dir=$(jq -r 'select(.type == "backup") | .backup.dir' "$WORK/OUT")
    times+=("$(jq .duration_ms "$dir/manifest.json")")
  done
  if [[ $2 != none ]]; then
    kill "$compactor" || fail "the compactions stopped early"
    wait "$compactor" || true
  fi
  stop_writer bench >/dev/null
  took[$*]=$(printf '%s\n' "${times[@]}" | jq -s 'sort | .[length / 2 | floor]')
  stall[$*]=$(jq '.longest_stall_ms | round' "$WORK/bench/verdict")
  log "$*: ${times[*]} ms; $(jq -r '.checks[-1] | "\(.what): \(.result)"' "$dir/manifest.json")"
}

"$TESTS/fixtures/release-dir" "$RELEASES" "${versions[@]}"
for version in "${versions[@]}"; do
  use_process_spec "keys-$version"
  apply "$version"
  filled=0
  for size in "$keys" $((keys * 10)); do
    fill "$filled" "$size"
    filled=$size
    measure "$version" none "$size"
    measure "$version" "every second" "$size"
  done
  "$TESTS/cluster/stop" "$SPEC"
done

echo "| etcd | compaction | $keys keys | $((keys * 10)) keys | ratio | longest write stall |"
echo "|---|---|---|---|---|---|"
for version in "${versions[@]}"; do
  for compaction in none "every second"; do
    small="$version $compaction $keys" large="$version $compaction $((keys * 10))"
    awk -v head="| $version | $compaction" -v small="${took[$small]}" -v large="${took[$large]}" -v stall="${stall[$large]}" \
      'BEGIN { printf "%s | %.1f s | %.1f s | %.1f | %d ms |\n", head, small / 1000, large / 1000, large / small, stall }'
  done
done
