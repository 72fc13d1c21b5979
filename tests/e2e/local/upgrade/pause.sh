#!/usr/bin/env bash
# A creation that failed on a port in use resumes. A missing binary is refused while its member runs. After a run is
# interrupted before the point of no return, the next run pauses there, and only the one after it finishes.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

plan_contains() {
  run_expect 0 quorate plan -var release=3.2.32
  assert_contains "$OUT" "$1"
}
versions() {
  local member
  for member in m1 m2 m3; do curl -fsS -m 2 "$(endpoint "$member")/version" | text_field etcdserver; done | sort | uniq -c | xargs
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
use_process_spec paused 'hold_before = "no-return"'

# squat: listens on m1's port. unsquat: releases it.
squat() {
  python3 -m http.server --bind 127.0.0.1 "$(endpoint m1 | sed 's/.*://')" >/dev/null 2>&1 &
  squatter=$!
  on_exit stop_child "$squatter"
  wait_for 10 "the port is in use" curl -fsS -o /dev/null "$(endpoint m1)"
}
unsquat() {
  kill "$squatter"
  wait "$squatter" || true
}

log "a port is in use"
squat
refused 3.1.20 ports-free "$(endpoint m1)"
unsquat

log "a port is taken during the creation"
in_background apply -auto-approve -var release=3.1.20
journal_reaches "$RUN" 1 "$(entry_of intent stage)"
kill -STOP "$RUN"
squat
kill -CONT "$RUN"
run_ended 1
assert_contains "$(cat "$WORK/run")" "address already in use"
assert_contains "$(cat "$WORK/run")" " apply -var release=3.1.20"
unsquat
apply 3.1.20
put_data_v3

log "a missing binary"
pid=$(pid_of m2)
rm "$SPEC/members/m2/etcd"
for version in 3.1.20 3.2.32; do
  run_expect 1 quorate plan -var "release=$version"
  assert_contains "$OUT$ERR" "binary-on-disk"
  assert_contains "$OUT$ERR" "cp /proc/$pid/exe $SPEC/members/m2/etcd"
done
cp "/proc/$pid/exe" "$SPEC/members/m2/etcd"
assert_no_changes 3.1.20

log "interrupted before the pause"
in_background apply -auto-approve -var release=3.2.32
journal_reaches "$RUN" 2 "$(entry_of intent stop)"
kill -INT "$RUN"
run_ended 130
assert_eq "$(versions)" "1 3.1.20 2 3.2.32"
plan_contains 'the run pauses here (hold_before = "no-return")'
# A saved plan can be applied from any directory, but the command that continues it needs the spec.
run_expect 0 quorate plan -var release=3.2.32 "-out=$WORK/saved"
run_expect 0 "$QUORATE" apply "$WORK/saved"
assert_contains "$OUT" "Paused after"
assert_contains "$OUT" "quorate -chdir=$(cd "$SPEC" && pwd -P) apply -var release=3.2.32"
assert_eq "$(versions)" "1 3.1.20 2 3.2.32" "versions after the pause"
# Files that the previous run staged are not sent again, or reported as sent.
assert_eq "$(jq -c 'select(.effect.effect == "stage" and .entry == "outcome") | .result.detail | [.bytes, .already_there]' "$(journal)")" "[0,1]"
paused=$(basename "$(dirname "$(journal)")")
plan_contains "run $paused paused here"
apply 3.2.32
