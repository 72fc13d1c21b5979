#!/usr/bin/env bash
# Whatever keeps a wave from finishing keeps later waves from starting: no approval, a failed run, a change after the
# approval, or a signal.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support fleet

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
use_fleet_spec
add_cluster a 'wave = 1'
add_cluster b 'wave = 1'
add_cluster c 'wave = 2'

log "a signal"
env --default-signal=INT "$QUORATE" -chdir="$SPEC" apply -all -auto-approve -json >"$WORK/OUT" 2>&1 &
RUN=$!
on_exit stop_child "$RUN"
wait_for 60 "the first run" grep run-started "$WORK/OUT"
kill -INT "$RUN"
status=0
wait "$RUN" || status=$?
assert_eq "$status $(outcomes)" "130 a=interrupted b=skipped c=skipped"
run_expect 0 fleet apply -all -auto-approve
echo 'release = "3.2.32"' >"$SPEC/new.auto.hclvars"
untouched=$(pid_in c)
answer() {
  run_expect "$1" "$TESTS/tools/on-a-terminal" "$2" sh -c 'stty cols 120 rows 40 && exec "$@"' sh \
    "$QUORATE" -chdir="$SPEC" -no-color apply -all
}

log "options that make no sense"
run_expect 1 fleet apply -shard=0/2 -auto-approve
assert_contains "$ERR" "cannot be split with -shard"
run_expect 1 fleet apply -cluster=a -parallelism=2 -auto-approve
assert_contains "$ERR" "-parallelism counts clusters"
run_expect 1 fleet plan -all -rollback
assert_contains "$ERR" "work on one cluster"

log "not approved"
before=$(running)
answer 1 $'no\n'
assert_contains "$OUT" "on 3 clusters in 2 waves"
answer 130 SIGINT
assert_eq "$(running)" "$before" "processes"

log "a failed run that leaves a member down also holds back the clusters on its host"
mv "$RELEASES" "$WORK/good"
bad_release "$RELEASES" EVERYWHERE=0 HANGS=0 'WHERE="/a/m1/"'
rm -r "$SPEC/.quorate/cache"
sed -i 's/allow_downtime = true/&\n    on_failure = "halt"/' "$SPEC/a.hcl"
run_expect 1 fleet apply -all -auto-approve
assert_row a "failed +failed at step"
assert_row b "skipped +shares a host with a"
assert_row c "skipped +waits for a"
rm -r "$RELEASES" "$SPEC/.quorate/cache" "$SPEC/a.hcl"
mv "$WORK/good" "$RELEASES"

log "one answer covers all clusters, but not one that changed while the prompt waited"
ON_ASKED="'$QUORATE' -chdir='$SPEC' apply -cluster=b -auto-approve >/dev/null" answer 1 $'yes\n'
assert_eq "$(grep -c 'Enter a value' "$WORK/OUT")" 1 "prompts"
assert_contains "$OUT" "it changed after the plan was approved"
assert_contains "$OUT" "1 skipped, 1 failed."
assert_eq "$(pid_in c)" "$untouched" "the process of c"
answer 0 $'yes\n'
assert_contains "$OUT" "0 of 1 done. In progress: c"
assert_eq "$(version_of b) $(version_of c)" "3.2.32 3.2.32"
