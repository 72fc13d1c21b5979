#!/usr/bin/env bash
# Measures how long writes wait while a command reads a large cluster, beside an idle cluster and `etcdctl snapshot save`.
#
#   tests/bench/observing.sh [KEYS [ROUNDS]]      defaults: 1000000, and 3
#
# Three members have that many keys of 600 bytes, and three tenths as many revisions of history. A client writes 50 times a
# second through each member. Set TMPDIR to choose the disk, and KINDS to measure only some, such as "status plan".
QUORATE_PROFILE=${QUORATE_PROFILE:-release}
. "$(dirname "$0")/../prelude.sh"
use_support members recover follow

keys=${1:-1000000} rounds=${2:-3} version=${VERSION:-3.5.33}
. "$TESTS/bench/lib.sh"

"$TESTS/fixtures/release-dir" "$RELEASES" "$version"
use_members_spec observing "$version" 'keep = 1'
run_expect 0 quorate apply -auto-approve
"$LOAD" fill "$(endpoint m1)" --prefix=/data/ "--keys=$keys" --value-size=600 --workers=4 >/dev/null
ctl m1 --command-timeout=120s compact --physical "$(revision)" >/dev/null
"$LOAD" fill "$(endpoint m1)" --prefix=/data/ "--keys=$((keys * 3 / 10))" --value-size=600 --batch=1 --workers=256 >/dev/null
echo "etcd $version: $(ctl m1 endpoint status -w json | jq '.[0].Status.dbSize / 1e6 | floor') MB"

# measure KIND CMD...: adds a row with the p99 and the longest wait in ms, and the seconds that CMD took.
measure() {
  local started status=0
  sync
  rm -f "$WORK/stop"
  "$LOAD" steady "$(endpoints)" "--stop-file=$WORK/stop" >"$WORK/waits" &
  local writer=$!
  sleep 1
  started=$EPOCHREALTIME
  "${@:2}" >"$WORK/output" 2>&1 || status=$?
  # `doctor` exits with 2 on a machine this busy.
  [[ $status == [02] ]] || fail "$1: $(<"$WORK/output")"
  local seconds
  seconds=$(seconds_since "$started")
  sleep 1
  touch "$WORK/stop"
  wait "$writer"
  echo "$1 $(<"$WORK/waits") $seconds" | tee -a "$WORK/rows"
}
save() { ctl m1 snapshot save "$WORK/snapshot.db" && rm "$WORK/snapshot.db"; }
# Its base, and then a minute of recording, in which the first checkpoints are due.
follow() {
  start_service recorder -follow
  until grep -q 'is verified' "$WORK/recorder.log"; do sleep 1; done
  sleep 60
  stop_service
  : >"$WORK/recorder.log"
  rm -r "$SPEC/.quorate/backups/_log"
}

read -ra kinds <<<"snapshot ${KINDS:-idle status plan drift doctor backup follow log}"
for ((round = 0; round < rounds; round++)); do
  for kind in "${kinds[@]}"; do
    case $kind in
      idle) measure idle sleep 20 ;;
      snapshot) measure snapshot save ;;
      follow) measure follow follow ;;
      # No revision matches, so all history is read.
      log) measure log quorate backup log -deletions ;;
      *) measure "$kind" quorate "$kind" ;;
    esac
  done
done
for kind in "${kinds[@]}"; do
  printf '%-9s p99 %5s ms, longest %5s ms (%s times the snapshot; at most %s ms), %s s\n' "$kind" "$(median "$kind" 2)" \
    "$(median "$kind" 3)" "$(ratio "$kind" snapshot 3)" "$(largest "$kind" 3)" "$(median "$kind" 4)"
done
