#!/usr/bin/env bash
# Compares quorate with a hand-written etcdctl script at replacing a stopped follower on three lab hosts.
#
#   tests/bench/replace-member.sh [RUNS] [VERSION] [MEGABYTES] [--tls]
#
# The two take turns on one cluster with MEGABYTES of data, under a writing client. Soak is off and backups are verified
# by hash. Prints each run, then the medians. Needs root for the lab.
set -euo pipefail
QUORATE_PROFILE=${QUORATE_PROFILE:-release}
# shellcheck source=tests/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
# shellcheck source=tests/specs/lib.sh
. "$TESTS/specs/lib.sh"

runs=${1:-15} version=${2:-3.5.33} megabytes=${3:-40} tls=("${@:4}")
need_root
[[ $QUORATE_PROFILE != release ]] || (cd "$REPO" && cargo build --release --example writer --bin quorate 2>&1 | tail -n 1)
"$TESTS/fixtures/release-dir" "$RELEASES" "$version" >/dev/null
start_lab 3 "${tls[@]}"
lab_etcd "$version" --config env "${tls[@]}" >/dev/null
use_lab_spec bench adopt "release = \"$version\"" 'soak = "0s"' 'verify = "hash"'

ctl() { "${IN_NET[@]}" "$("$TESTS/fixtures/get" "$version")/etcdctl" --endpoints "$ENDPOINTS" "${CURL_TLS[@]}" "$@"; }
for ((key = 0; key < megabytes; key++)); do head -c 750000 /dev/urandom | base64 -w 0 | ctl put "data/$key" >/dev/null; done
# Caches the release, as an earlier run would have.
run_expect 0 quorate plan -replace=h3

by_script() { "${IN_NET[@]}" "$TESTS/baseline/replace-member.sh" "$1" "$2" "$WORK/script-backup"; }
by_quorate() { run_expect 0 "${IN_NET[@]}" "$QUORATE" -chdir="$SPEC" apply -auto-approve "-replace=$1"; }

measure() {
  local status leader follower begin seconds
  status=$(ctl endpoint status -w json)
  leader=h$(jq -r '.[] | select(.Status.leader == .Status.header.member_id) | .Endpoint[-6:-5]' <<<"$status")
  follower=h$(jq -r 'map(select(.Status.leader != .Status.header.member_id))[-1].Endpoint[-6:-5]' <<<"$status")
  on_host "$follower" "systemctl stop etcd && rm -rf $DATA.quorate-*"
  start_writer "$1" "$ENDPOINTS" --api v3 --interval-ms 5 "${WRITER_TLS[@]}"
  # etcd refuses a new member until the others have been connected for five seconds.
  sync && sleep 5
  begin=$EPOCHREALTIME
  "by_$1" "$follower" "$leader"
  seconds=$(awk -v a="$begin" -v b="$EPOCHREALTIME" 'BEGIN { printf "%.3f", b - a }')
  stop_writer "$1" >/dev/null
  echo "$1 $seconds $(json "$WORK/$1/verdict" .longest_stall_ms)" | tee -a "$WORK/rows"
}

for ((round = 1; round <= runs; round++)); do
  measure script
  measure quorate
done

column() { awk -v kind="$1" -v field="$2" '$1 == kind { print $field }' "$WORK/rows" | sort -n; }
median() { column "$@" | awk '{ v[NR] = $1 } END { print NR % 2 ? v[(NR + 1) / 2] : (v[NR / 2] + v[NR / 2 + 1]) / 2 }'; }
echo
echo "replacement of a stopped follower, etcd $version, $megabytes MB, $runs runs, medians"
printf '%-10s %8s %22s\n' "" time "longest stall (max)"
for kind in script quorate; do
  printf '%-10s %6.2f s %12.0f (%4.0f) ms\n' "$kind" "$(median "$kind" 2)" "$(median "$kind" 3)" "$(column "$kind" 3 | tail -n 1)"
done
awk -v q="$(median quorate 2)" -v s="$(median script 2)" 'BEGIN { printf "ratio quorate / script: %.2f\n", q / s }'
