#!/usr/bin/env bash
# Compares quorate with a hand-written etcdctl script at replacing a stopped follower on three lab hosts.
#
#   tests/bench/replace-member.sh [RUNS] [VERSION] [MEGABYTES] [--tls]
#
# The two take turns on one cluster with MEGABYTES of data, under a writing client. Soak is off, and the rest is the
# default. Prints each run, then the medians. Quorate's time is without its trial start, which has a column. Needs root for the lab.
set -euo pipefail
QUORATE_PROFILE=${QUORATE_PROFILE:-release}
. "$(dirname "$0")/../prelude.sh"

runs=${1:-9} version=${2:-3.5.33} megabytes=${3:-40} tls=("${@:4}")
need_root
. "$TESTS/bench/lib.sh"
"$TESTS/fixtures/release-dir" "$RELEASES" "$version" >/dev/null
start_lab 3 "${tls[@]}"
lab_etcd "$version" --config env "${tls[@]}" >/dev/null
use_lab_spec bench adopt "release = \"$version\"" 'soak = "0s"'

for ((key = 0; key < megabytes; key++)); do head -c 750000 /dev/urandom | base64 -w 0 | lab_etcdctl put "data/$key" >/dev/null; done
# Caches the release, as an earlier run would have.
run_expect 0 quorate plan -replace=h3

by_script() { "${IN_NET[@]}" "$TESTS/baseline/replace-member.sh" "$1" "$2" "$WORK/script-backup"; }
by_quorate() { run_expect 0 "${IN_NET[@]}" "$QUORATE" -chdir="$SPEC" apply -auto-approve "-replace=$1"; }

measure() {
  local status leader follower begin seconds trial=0
  status=$(lab_etcdctl endpoint status -w json)
  leader=h$(jq -r '.[] | select(.Status.leader == .Status.header.member_id) | .Endpoint[-6:-5]' <<<"$status")
  follower=h$(jq -r 'map(select(.Status.leader != .Status.header.member_id))[-1].Endpoint[-6:-5]' <<<"$status")
  on_host "$follower" "systemctl stop etcd && rm -rf $DATA.quorate-*"
  start_writer "$1" "$ENDPOINTS" --api v3 --interval-ms 5 "${WRITER_TLS[@]}"
  # etcd refuses a new member until the others have been connected for five seconds.
  sync && sleep 5
  begin=$EPOCHREALTIME
  "by_$1" "$follower" "$leader"
  seconds=$(seconds_since "$begin")
  [[ $1 == script ]] || trial=$(jq -s 'map(select(.entry == "outcome" and .effect.operation == "trial").took_ms) | add / 1000' "$(journal)")
  stop_writer "$1" >/dev/null
  echo "$1 $(jq -n "$seconds - $trial") $(json "$WORK/$1/verdict" .longest_stall_ms) $trial" | tee -a "$WORK/rows"
}

for ((round = 1; round <= runs; round++)); do
  measure script
  measure quorate
done

echo
echo "replacement of a stopped follower, etcd $version, $megabytes MB, $runs runs, medians"
printf '%-10s %8s %22s\n' "" time "longest stall (max)"
for kind in script quorate; do
  printf '%-10s %6.2f s %12.0f (%4.0f) ms\n' "$kind" "$(median "$kind" 2)" "$(median "$kind" 3)" "$(largest "$kind" 3)"
done
echo "ratio quorate / script: $(ratio quorate script 2), stall $(ratio quorate script 3); trial start $(median quorate 4) s"
