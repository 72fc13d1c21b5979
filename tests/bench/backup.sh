#!/usr/bin/env bash
# Compares a verified backup over SSH with the script in tests/baseline and with `etcdctl snapshot save`, on three lab hosts.
#
#   tests/bench/backup.sh [RUNS [MEGABYTES [kubernetes|large|small]]]
#
# KINDS="script etcdctl plain encoded" chooses what is measured. The first two connect directly, and `encoded` is compressed and
# encrypted. A client writes through all members. Each row has the seconds of the whole command, the megabytes that it stored, and
# the milliseconds of the longest stall and of the slowest write. Needs root for the lab.
QUORATE_PROFILE=${QUORATE_PROFILE:-release}
. "$(dirname "$0")/../prelude.sh"
use_support containers store
. "$TESTS/bench/lib.sh"
. "$TESTS/bench/data.sh"

runs=${1:-3} kinds=${KINDS:-script etcdctl plain encoded}
large_lab "${2:-1000}" "${3:-kubernetes}"
add_to_cluster 'backup {\n  }'
age-keygen -o "$WORK/key" 2>/dev/null
release=$("$TESTS/fixtures/get" 3.5.37)
stored=$SPEC/.quorate/backups

by_script() {
  local begin=$EPOCHREALTIME
  "${IN_NET[@]}" "$TESTS/baseline/verified-backup.sh" "$release" "${ENDPOINTS%%,*}" "$stored/snapshot.db"
  TOOK=$(seconds_since "$begin")
}
by_etcdctl() {
  local begin=$EPOCHREALTIME
  "${IN_NET[@]}" "$release/etcdctl" --endpoints "${ENDPOINTS%%,*}" snapshot save "$stored/snapshot.db" >/dev/null 2>&1
  TOOK=$(seconds_since "$begin")
}
by_plain() {
  set_backup 'compress = false'
  timed_quorate backup
}
by_encoded() {
  set_backup 'compress = true' "encrypt_to = [\"$(age-keygen -y "$WORK/key")\"]"
  timed_quorate backup
}

for ((round = 1; round <= runs; round++)); do
  for kind in $kinds; do
    rm -rf "$stored"
    mkdir -m 700 "$stored"
    sync
    start_writer "$kind" "$ENDPOINTS" --api v3 --interval-ms 5
    "by_$kind"
    stop_writer "$kind" >/dev/null
    echo "$kind $TOOK $(du -s --block-size=1000000 "$stored" | cut -f1) $(waits_of "$kind")" | tee -a "$WORK/rows"
  done
done
for kind in $kinds; do
  echo "$kind: $(median "$kind" 2) s ($(ratio "$kind" "${kinds%% *}" 2)), $(median "$kind" 3) MB," \
    "stall $(median "$kind" 4) ms ($(ratio "$kind" "${kinds%% *}" 4)), slowest write $(median "$kind" 5) ms"
done
