#!/usr/bin/env bash
# Measures a multi-version upgrade in one apply, on three lab hosts over SSH, under a writing client. Needs root.
#
#   tests/bench/multi-version.sh [RUNS]                  3.4.23 -> 3.7.1
#   tests/bench/multi-version.sh [RUNS] 2.1.1 3.5.33     uses the v2 API, which 3.4 is configured to keep serving
#
# The first version is installed without quorate, as a systemd unit with flags, and gets health requests as from
# monitoring. Soak is off, and the rest is the default. For each run and rung, prints the total seconds, split into
# etcd's wait for the cluster version, raft no-ops, backup and the rest, and the longest write stall. Ends with the
# medians.
QUORATE_PROFILE=release
. "$(dirname "$0")/../prelude.sh"

runs=${1:-5} from=${2:-3.4.23} to=${3:-3.7.1}
api=v3 more=()
if [[ $from == 2.* ]]; then api=v2 more=('v2_settle = "0s"' 'settings_policy = "rewrite"' 'via = { "3.4" = "3.4.23" }'); fi
need_root
. "$TESTS/bench/lib.sh"
"$TESTS/fixtures/release-dir" "$RELEASES" 2.2.5 2.3.8 3.0.17 3.1.20 3.2.32 3.3.27 3.4.23 3.5.33 3.6.14 3.7.1
start_lab 3

# rungs RUN: prints one line for each rung of the last apply, oldest first. The last gate is the wait for the cluster
# version.
rungs() {
  local journal started_at ended
  for journal in "$SPEC"/.quorate/runs/*/journal.jsonl; do
    started_at=$(date -d "$(jq -r 'select(.entry == "run-started") | .at' "$journal")" +%s%3N)
    ended=$(date -d "$(jq -r 'select(.entry == "run-ended") | .at' "$journal")" +%s%3N)
    jq -r --slurpfile verdict "$WORK/climb/verdict" --slurpfile plan "${journal%/*}/plan.json" -s \
      --argjson begun "$started_at" --argjson ended "$ended" --arg turn "$1" '
      def took(effect): [.[] | select(.entry == "outcome" and .effect.effect == effect) | .took_ms] | add // 0;
      ($ended - $begun) as $all
      | [$plan[0].rungs[].steps[] | select(.action.type == "finish") | .id] as $last
      | ([.[] | select(.entry == "step-done" and (.step as $step | $last | index($step)))] | last | .waited_ms) as $moves
      | took("take-raft-snapshots") as $clears
      | took("backup") as $backup
      | ([$verdict[0].stalls[] | select(.[0] >= $begun and .[0] <= $ended) | .[1]] | max // 0) as $stall
      | [$turn, ($plan[0].summary.from // "-"), $plan[0].summary.to, $all, $moves, $clears, $backup,
         $all - $moves - $clears - $backup, ($stall | round)] | map(tostring) | join(" ")' "$journal"
  done
}

: >"$WORK/rows"
for ((round = 1; round <= runs; round++)); do
  "$TESTS/lab/remove-etcd" >/dev/null 2>&1 || true
  for host in h1 h2 h3; do on_host "$host" rm -rf /usr/local/lib/quorate </dev/null; done
  lab_etcd "$from"
  # Flush the installation's pending writes to the shared disk, which would slow the members down.
  sync
  use_lab_spec "climb$round" adopt 'soak = "0s"' "${more[@]}"
  # shellcheck disable=SC2153 # from etcd.env
  url=${ENDPOINTS%%,*}
  for _ in $(seq 20); do "${IN_NET[@]}" curl -fsS -m 5 -o "$WORK/health" "$url/health"; done
  start_writer climb "$ENDPOINTS" "${WRITER_TLS[@]}" --api "$api" --interval-ms 5
  start_time=$EPOCHREALTIME
  run_expect 0 "${IN_NET[@]}" "$QUORATE" -chdir="$SPEC" apply -auto-approve -var "release=$to"
  took=$(awk -v a="$start_time" -v b="$EPOCHREALTIME" 'BEGIN { printf "%.1f", b - a }')
  stop_writer climb
  echo "run $round: $from -> $to in $took s"
  echo "$took" >>"$WORK/totals"
  rungs "$round" | tee -a "$WORK/rows"
done

echo
echo "upgrade $from -> $to, three hosts, medians of $runs runs; seconds, stall in ms"
printf '%-22s %8s %8s %8s %8s %8s %8s\n' rung all version no-ops backup ours stall
awk '
  function median(key, n, i, j, t, v) {
    n = split(values[key], v, " ")
    for (i = 1; i <= n; i++) for (j = i + 1; j <= n; j++) if (v[i] + 0 > v[j] + 0) { t = v[i]; v[i] = v[j]; v[j] = t }
    return n % 2 ? v[(n + 1) / 2] : (v[n / 2] + v[n / 2 + 1]) / 2
  }
  { rung = $2 " -> " $3; if (!(rung in seen)) { order[++count] = rung; seen[rung] = 1 }
    for (c = 4; c <= 9; c++) values[rung, c] = values[rung, c] " " $c }
  END { for (r = 1; r <= count; r++) { printf "%-22s", order[r]
      for (c = 4; c <= 8; c++) printf " %8.2f", median(order[r] SUBSEP c) / 1000
      printf " %8d\n", median(order[r] SUBSEP 9) } }' "$WORK/rows"
sort -n "$WORK/totals" | awk '{ v[NR] = $1 } END { printf "all: %.1f s\n", NR % 2 ? v[(NR + 1) / 2] : (v[NR / 2] + v[NR / 2 + 1]) / 2 }'
