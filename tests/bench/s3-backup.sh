#!/usr/bin/env bash
# Measures quorate's peak memory for an encrypted backup to S3 and to Azure, and for verifying it, beside a plain local backup. Uses
# one etcd member, seaweedfs and Azurite on this machine.
#
#   tests/bench/s3-backup.sh [MEGABYTES]      default: 1024
#
# The figure is the quorate process's own high-water mark. A test restore would run in a separate etcd, and is skipped.
QUORATE_PROFILE=${QUORATE_PROFILE:-release}
. "$(dirname "$0")/../prelude.sh"
use_support store

megabytes=${1:-1024} version=3.6.14
. "$TESTS/bench/lib.sh"

# measure LABEL ARG...: runs quorate, and prints a row of the table.
measure() {
  local pid name value peak=0 started=$EPOCHREALTIME
  "$QUORATE" -chdir="$SPEC" "${@:2}" >"$WORK/measured" 2>&1 </dev/null &
  pid=$!
  while kill -0 "$pid" 2>/dev/null; do
    { while read -r name value _; do [[ $name != VmHWM: ]] || peak=$value; done <"/proc/$pid/status"; } 2>/dev/null || true
    sleep 0.02
  done
  wait "$pid" || fail "$1: $(cat "$WORK/measured")"
  awk -v label="$1" -v peak="$peak" -v from="$started" -v to="$EPOCHREALTIME" \
    'BEGIN { printf "| %s | %.0f MB | %.1f s |\n", label, peak / 1024, to - from }'
}

start_s3
"$TESTS/fixtures/release-dir" "$RELEASES" "$version"
use_process_spec bench "release = \"$version\"" 'members = ["m1"]' 'verify = "hash"' \
  "settings = { quota-backend-bytes = \"$(((megabytes * 2 + 1024) << 20))\" }"
run_expect 0 quorate apply -auto-approve
head -c 1048576 /dev/urandom | base64 -w 0 >"$WORK/value"
for ((i = 0; i < megabytes; i++)); do
  { printf '{"key":"%s","value":"' "$(printf 'key%05d' "$i" | base64)" && cat "$WORK/value" && echo '"}'; } |
    curl -fsS -m 60 -o /dev/null --data-binary @- "$(endpoint m1)/v3/kv/put"
done

echo "| command | peak memory | time |"
echo "|---|---|---|"
measure "backup to a directory" backup
rm -r "$SPEC/.quorate/backups"
age-keygen -o "$WORK/key" 2>/dev/null
set_backup 'to = "s3://quorate/bench"' "endpoint = \"$S3_ENDPOINT\"" "encrypt_to = [\"$(age-keygen -y "$WORK/key")\"]"
measure "encrypted backup to S3" backup
measure "verify it, with decryption" backup verify -age-key="$WORK/key" all
kill_s3
start_azurite
set_backup 'to = "az://quorate/bench"' "encrypt_to = [\"$(age-keygen -y "$WORK/key")\"]"
measure "encrypted backup to Azure" backup
measure "verify it, with decryption" backup verify -age-key="$WORK/key" all
echo "Backup size: $(quorate backup list -json | jq '.backups[0].size / 1048576 | round') MB"
