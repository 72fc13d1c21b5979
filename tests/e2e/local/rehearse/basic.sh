#!/usr/bin/env bash
# Rehearses 3.1 to 3.2 with a check, and with a rollback, a stored backup that has v2 keys, a kept clone and signals.
# suite: full
# needs: namespaces
. "$(dirname "$0")/../../../prelude.sh"
use_support pages rehearse

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
use_process_spec rehearse 'release = "3.1.20"' 'soak = "0s"' 'verify = "hash"' 'settings = { snapshot-count = 4321 }'
on_exit remove_kept_clones
run_expect 0 quorate apply -auto-approve
etcdctl3 put greeting live >/dev/null
live_id=$(printf %x "$(etcdctl3 get greeting -w json | grep -oP '"cluster_id":\K\d+')")
before=$(running)
sed -i 's/^release = .*/release = "3.2.32"/' "$SPEC/test.auto.hclvars"

write_check <<CHECK
test "\$(etcdctl get greeting --print-value-only)" = live
etcdctl put "written/\$QUORATE_PHASE" clone
if curl -fsS -m 2 $(endpoint m1)/version; then exit 1; fi
test "\$(cat .quorate/clone-*/members/m?/args | grep -cx -e --snapshot-count=4321)" = 3
for url in \$(echo "\$ETCDCTL_ENDPOINTS" | tr , ' '); do curl -fsS "\$url/version" | jq -r .etcdserver; done |
  sort | xargs echo "\$QUORATE_PHASE" >>"$WORK/seen"
echo '<b>checked</b>'
CHECK

run_expect 0 quorate rehearse -json -check=./smoke-test
assert_phases restore check-before apply check-mixed apply check-after
assert_eq "$(cat "$WORK/seen")" "before 3.1.20 3.1.20 3.1.20
mixed 3.1.20 3.2.32 3.2.32
after 3.2.32 3.2.32 3.2.32" "what the check saw"
clone_id=$(result .clone_id)
[[ $clone_id =~ ^[0-9a-f]+$ && $clone_id != *"$live_id" ]] || fail "cluster ID: $clone_id"
assert_contains "$(cat "$(result .report)")" "Rehearsal of 3.1.20 -&gt; 3.2.32 passed"
assert_contains "$(cat "$(result .report)")" "&lt;b&gt;checked"
assert_no_clone
assert_eq "$(running)" "$before" "live processes"
assert_no_output "the check's keys in the live cluster" etcdctl3 get --prefix written/
assert_eq "$(journals)" 1 "recorded runs"
run_expect 0 quorate plan
assert_contains "$OUT" "Rehearsal of 3.1.20 -> 3.2.32 passed, with a check."

log "only a plan of the same change mentions it"
run_expect 0 quorate plan -json
assert_eq "$(json "$WORK/OUT" .rehearsal.passed)" true
run_expect 0 quorate plan -var 'settings={ snapshot-count = 5000 }' -var settings_policy=rewrite
assert_not_contains "$OUT" Rehearsal

log "a replacement is not rehearsed, and does not hide the verdict"
run_expect 0 quorate plan -replace=m2
assert_contains "$OUT" "passed, with a check. Not rehearsed: the replacement of m2."

log "the output in the docs"
run_expect 0 env -C "$SPEC" "$QUORATE" rehearse -check=./smoke-test
OUT=${OUT//$SPEC\//} page_shows how-to/rehearse "quorate rehearse -check=./smoke-test" '/^Clone:/'

log "bad input"
run_expect 1 quorate rehearse -backup=20200101T000000Z-00000000
assert_contains "$ERR" 20200101T000000Z-00000000
run_expect 1 quorate rehearse -check=
assert_no_clone

log "a stored backup with v2 keys, the rollback, and a kept clone"
put_data_v2 "$(endpoint m1)"
run_expect 0 quorate backup -json
backup=$(json "$WORK/OUT" 'select(.type == "backup").backup.id')
etcdctl3 put greeting later >/dev/null
run_expect 0 quorate rehearse -json -backup="$backup" -check=./smoke-test -rollback -keep
assert_phases restore check-before apply check-mixed rollback check-rolled-back apply check-after
assert_contains "$(cat "$WORK/seen")" "rolled-back 3.1.20 3.1.20 3.1.20"
clone=$(result .kept)
assert_eq "$(stat -c %a "$clone")" 700 "mode of the clone's directory"
assert_eq "$("$clone/run" etcdctl get written/after --print-value-only)" clone
assert_eq "$(data_v2 "$(endpoint m1)")" "$(IN_NET=("$clone/run") && data_v2 http://127.0.0.1:2379)" "v2 keys"
assert_no_output "routes out of the clone's network" "$clone/run" tail -n +2 /proc/net/route
assert_ne "$("$clone/run" readlink /proc/self/ns/net)" "$(readlink /proc/self/ns/net)" "the network is shared"
assert_no_changes 3.1.20
"$clone/remove"
wait_for 10 "the clone is gone" clone_is_gone

log "nothing is left after a signal"
for signal in INT:130 KILL:137; do
  rm -f "$WORK/checking"
  env --default-signal=INT "$QUORATE" -chdir="$SPEC" rehearse -keep -check="touch $WORK/checking; sleep 600" >"$WORK/run" 2>&1 </dev/null &
  RUN=$!
  on_exit stop_child "$RUN"
  wait_for 60 "the check runs" test -e "$WORK/checking"
  [[ -n $(clone_processes) ]] || fail "the clone's processes are not found"
  kill "-${signal%:*}" "$RUN"
  run_ended "${signal#*:}"
  [[ $signal == KILL:* ]] || assert_no_clone
  wait_for 10 "the clone is gone" clone_is_gone
done
assert_eq "$(running)" "$before" "live processes"
