#!/usr/bin/env bash
# A property test: writes a random history to real etcd under a recorder, restores random revisions of it, and compares
# their HashKV and leases with those that the source had. QUORATE_TEST_SEED chooses the history.
# suite: nightly 3.4.23
# suite: nightly 3.5.37
# suite: nightly 3.6.18
# suite: nightly 3.7.5
. "$(dirname "$0")/../../../prelude.sh"
use_support members recover follow s3

versions=("$@") steps=160
RANDOM=${QUORATE_TEST_SEED:-1}

hash_at() { ctl m1 endpoint hashkv "--rev=$1" -w json | jq -r '.[0].HashKV | "\(.hash) \(.compact_revision)"'; }
txn() { printf '%s\n' '' "$@" '' '' | ctl m1 txn; }

# Subshells would not advance RANDOM, so the choices are made here.
change() {
  local key=/k/$((RANDOM % 4))/$((RANDOM % 9)) value=v$RANDOM size=$((RANDOM % 9000 + 1)) lease
  case $((RANDOM % 12)) in
    0 | 1) ctl m1 put "$key" "$value" ;;
    2) ctl m1 put "$key" "$(printf "%0${size}d" 0)" ;;
    3) ctl m1 del "$key" ;;
    4) ctl m1 del --prefix "${key%/*}/" ;;
    5) txn "put $key $value" "del ${key}x" "put ${key}y \"\"" "del /k/9/ --prefix" ;;
    6) mapfile -t puts < <(seq -f "put /k/9/%g $value" 100) && txn "${puts[@]}" ;;
    # etcd accepts this, but not the same deletions key by key.
    7) txn "del $key --from-key" "put ${key}z $value" "put /k/3/8 $value" ;;
    8) lease=$(ctl m1 lease grant 2 | cut -d' ' -f2) && { ctl m1 put "$key" "$value" "--lease=$lease" || true; } ;;
    9) lease=$(ctl m1 lease grant 900 | cut -d' ' -f2) && ctl m1 put "$key" "$value" "--lease=$lease" && last_lease=$lease ;;
    10) [[ -z $last_lease ]] || { ctl m1 lease revoke "$last_lease" && last_lease=; } ;;
    11) ctl m1 put /always "$value" && compact $(($(revision) - size % 3)) ;;
  esac
}
compact() { ((compacted >= $1)) || { log_reaches "$1" && ctl m1 compact "$1" && compacted=$1; }; }

for version in "${versions[@]}"; do
  log "$version"
  "$TESTS/fixtures/release-dir" "$RELEASES" "$version"
  use_members_spec "$version" "$version" 'verify = "hash"'
  set_backup 'log_interval = "100ms"'
  declare_members m1
  run_expect 0 quorate apply -auto-approve
  ctl m1 put /always there >/dev/null
  start_service "$version" -follow
  log_reaches 2
  moments=() compacted=0 last_lease=
  for ((step = 1; step <= steps; step++)); do
    change >/dev/null
    if ((step % 16 == 0)); then
      ctl m1 put /always "$step" >/dev/null
      at=$(revision)
      moments+=("$at $(hash_at "$at") $last_lease")
      # No checkpoint of that revision may see a later compaction.
      ctl m1 put /always next >/dev/null
      log_reaches $((at + 1))
    fi
  done
  stop_service
  run_expect 0 quorate backup verify all -json
  assert_eq "$(json "$WORK/OUT" '.backups[0].log.checkpoints > 0')" true "checkpoints were compared"
  for moment in "${moments[@]}"; do
    read -r at hash compacted lease <<<"$moment"
    run_expect 0 quorate restore "-to-revision=$at" -bump-revision=0 -restore-leases -skip-backup -auto-approve
    [[ $(hash_at "$at") == *" $compacted" ]] || ctl m1 compact --physical "$compacted" >/dev/null
    assert_eq "$(hash_at "$at")" "$hash $compacted" "HashKV at revision $at"
    if [[ -n $lease ]] && ctl m1 get --prefix / "--rev=$at" -w fields | grep -x "\"Lease\" : $((16#$lease))" >/dev/null; then
      assert_contains "$(ctl m1 lease timetolive "$lease")" "granted with TTL(900s)"
    fi
  done
  echo "note: $version: ${#moments[@]} of $at revisions have the source's HashKV"
  "$TESTS/cluster/stop" "$SPEC"
done
