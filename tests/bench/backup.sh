#!/usr/bin/env bash
# Compares a verified backup over SSH with `etcdctl snapshot save`, which connects directly, on three lab hosts.
#
#   tests/bench/backup.sh [RUNS [MEGABYTES [kubernetes|large|small]]]
#
# KINDS="etcdctl plain encoded" chooses what is measured. `encoded` is compressed and encrypted. Each row has the seconds of the
# whole command, and the megabytes that it stored. Needs root for the lab.
QUORATE_PROFILE=${QUORATE_PROFILE:-release}
. "$(dirname "$0")/../prelude.sh"
use_support containers store
. "$TESTS/bench/lib.sh"
. "$TESTS/bench/data.sh"

runs=${1:-3} kinds=${KINDS:-etcdctl plain encoded}
large_lab "${2:-1000}" "${3:-kubernetes}"
add_to_cluster 'backup {\n  }'
age-keygen -o "$WORK/key" 2>/dev/null
etcdctl=$("$TESTS/fixtures/get" 3.5.37)/etcdctl
stored=$SPEC/.quorate/backups

by_etcdctl() {
  local begin=$EPOCHREALTIME
  "${IN_NET[@]}" "$etcdctl" --endpoints "${ENDPOINTS%%,*}" snapshot save "$stored/snapshot.db" >/dev/null 2>&1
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
    "by_$kind"
    echo "$kind $TOOK $(du -s --block-size=1000000 "$stored" | cut -f1)" | tee -a "$WORK/rows"
  done
done
for kind in $kinds; do
  echo "$kind: $(median "$kind" 2) s ($(ratio "$kind" "${kinds%% *}" 2)), $(median "$kind" 3) MB"
done
