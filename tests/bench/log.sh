#!/usr/bin/env bash
# Measures a recorder under the highest write rate, and the replay of its log beside one transaction for each revision.
#
#   tests/bench/log.sh [CHANGES [RUNS]]      defaults: 1000000, and 3
#
# The replay is a whole command that also writes the snapshot, reads it again for one key, and observes the cluster.
QUORATE_PROFILE=${QUORATE_PROFILE:-release}
. "$(dirname "$0")/../prelude.sh"
use_support members recover follow

changes=${1:-1000000} rounds=${2:-3}
. "$TESTS/bench/lib.sh"
[[ -x /usr/bin/time ]] || fail "needs GNU time"

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.33
use_members_spec log 3.5.33 'verify = "hash"' 'settings = { unsafe-no-fsync = "true" }'
declare_members m1
run_expect 0 quorate apply -auto-approve
ctl m1 put /key value >/dev/null
port=$("$TESTS/tools/free-ports" 1)
start_service recorder -follow "-listen=127.0.0.1:$port"
log_reaches 2

"$LOAD" fill "$(endpoint m1)" --prefix=/fast/ "--keys=$changes" --batch=1 --workers=64 >/dev/null &
on_exit stop_child $!
started=$SECONDS lag=0
while (($(revision) < changes + 2)); do
  sleep 1
  until=$(curl -fsS "http://127.0.0.1:$port/metrics" | sed -n 's/^quorate_backup_log_until_seconds.* //p')
  lag=$(($(date +%s) - until > lag ? $(date +%s) - until : lag))
done
echo "recorder: $((changes / (SECONDS - started))) writes per second, at most $lag s behind, $(awk '/VmHWM/ { print $2 }' "/proc/$SERVICE/status") KB"
log_reaches "$(revision)"
stop_service
base=$(ranges '.[0].bases[0]')

for ((round = 0; round < rounds; round++)); do
  for count in $((changes / 10)) "$changes"; do
    /usr/bin/time -f "replay of $count: %e s, %M KB" "$QUORATE" -chdir="$SPEC" restore -key=/key "$base-r$((count + 2))" >/dev/null
  done
done

# An empty etcd, which is the fastest.
"$TESTS/cluster/stop" "$SPEC"
use_members_spec empty 3.5.33 'settings = { unsafe-no-fsync = "true" }'
declare_members m1
run_expect 0 quorate apply -auto-approve
sample=$((changes / 20))
seconds=$("$LOAD" fill "$(endpoint m1)" --prefix=/serial/ "--keys=$sample" --batch=1)
awk -v s="$seconds" -v n="$changes" -v sample="$sample" \
  'BEGIN { printf "one gRPC transaction each: %.0f s for %d, at the rate of %d\n", s * n / sample, n, sample }'
