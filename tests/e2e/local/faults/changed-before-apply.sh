#!/usr/bin/env bash
# Changes between a plan and its apply, during the approval prompt, and between two runs. Quorate never acts on stale
# facts.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

# stale TEXT CMD...: checks that CMD is refused with TEXT and that no member is stopped.
stale() {
  local words=$1 before
  shift
  before=$(running)
  run_expect 1 "$@"
  assert_contains "$OUT$ERR" "$words"
  assert_output "$before" "processes" running
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
use_process_spec changed 'soak = "0s"' 'verify = "hash"' 'hold_before = "no-return"'
apply 3.1.20
put_data_v3

log "v2 keys written after the plan"
run_expect 0 quorate plan "-out=$WORK/plan" -var release=3.2.32
put_data_v2 "$(endpoint m1)"
stale "had none when the plan was made" quorate apply "$WORK/plan"

log "changed options for a member's next start"
run_expect 0 quorate plan "-out=$WORK/plan" -var release=3.2.32
env=$SPEC/members/m1/env
cp "$env" "$WORK/env"
echo ETCD_SNAPSHOT_COUNT=77 >>"$env"
stale "m1: configuration for the next start was the same as running" quorate apply "$WORK/plan"
echo ETCD_WAL_DIR=/proc/nope >>"$env"
refused 3.2.32 data-at-next-start "wal-dir /proc/nope"
cp "$WORK/env" "$env"

log "a change during the approval prompt"
export ON_ASKED="echo ETCD_SNAPSHOT_COUNT=77 >>'$env'"
stale "the approved plan is stale" \
  "$TESTS/tools/on-a-terminal" $'yes\n' "$QUORATE" "-chdir=$SPEC" apply -var release=3.2.32
cp "$WORK/env" "$env"

log "a saved binary that was replaced"
run_expect 0 quorate apply -auto-approve -var release=3.2.32
assert_contains "$OUT" "Paused after"
kept=$SPEC/members/.quorate/3.1.20/etcd
mv "$kept" "$WORK/kept"
printf '#!/bin/sh\n: >"%s/ran"\nexec "%s/kept" "$@"\n' "$WORK" "$WORK" >"$kept"
chmod 755 "$kept"
stale "unexpected file contents" quorate rollback -auto-approve -var release=3.2.32
assert_no_file "$WORK/ran"
mv "$WORK/kept" "$kept"
echo "# a comment, which sets nothing" >>"$env"
run_expect 0 quorate rollback -auto-approve -var release=3.2.32
assert_no_changes 3.1.20

log "newer binaries installed over the running ones"
for member in m1 m2 m3; do
  cp "$("$TESTS/fixtures/get" 3.2.32)/etcd" "$SPEC/members/$member/new"
  mv "$SPEC/members/$member/new" "$SPEC/members/$member/etcd"
done
run_expect 0 quorate apply -auto-approve -var release=3.2.32
assert_contains "$OUT" "Paused after"
run_expect 0 quorate rollback -auto-approve -var release=3.2.32
assert_no_changes 3.1.20
