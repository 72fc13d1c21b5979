#!/usr/bin/env bash
# A plan finds out that Kubernetes would not admit the holder pod, and a run notices a pod that is deleted in its turn.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support containers statefulset link

# set_finalizer_verb VERB: changes what the manual's Role allows on pods/finalizers.
set_finalizer_verb() {
  kubectl get role quorate-changes -o json | jq --arg verb "$1" '(.rules[] | select(.resources == ["pods/finalizers"]).verbs) = [$verb]' |
    kubectl replace -f -
}
asks_about_timer() {
  local before
  before=$(pod_uids kv-{0,1,2})
  run_expect 1 quorate restart -auto-approve
  assert_contains "$ERR" -accept=no-restart-timer
  assert_output "$before" "the pods after the refusal" pod_uids kv-{0,1,2}
}
has_only_members() { [[ $(kubectl get quota team -o 'jsonpath={.status.used.pods}') == 3 ]]; }
# Deletes the stopped pod during the hook, and ends the hook once the member serves again.
delete_in_turn() {
  await_stop
  kubectl delete pod "$STOPPED" --wait=false
  wait_for 90 "$STOPPED is back" slowly pod_etcdctl "$STOPPED" --dial-timeout=2s --command-timeout=2s endpoint health
  hold_at_stop
  release_hold
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
start_kubernetes 3.6.18
allow_changes
create_statefulset kv http
import_statefulset kv
add_holding_hook

log "a missing permission is a decision, before anything stops"
set_finalizer_verb get
asks_about_timer
assert_contains "$ERR" blockOwnerDeletion
assert_contains "$ERR" docs/how-to/statefulsets.md
run_expect 0 quorate restart -member=kv-1 -auto-approve -accept=no-restart-timer
set_finalizer_verb update

log "so is a quota that has room only for the helpers"
kubectl create quota team --hard=pods=6
wait_for 60 "the quota counts only the members" has_only_members
asks_about_timer
assert_contains "$ERR" "exceeded quota"
kubectl delete quota team

log "a pod that keeps being deleted ends the run, with all members up"
write_to_pods start_writer load
hold_at_stop
in_background restart -member=kv-1 -auto-approve
for _ in 1 2 3; do delete_in_turn; done
run_ended 1
assert_contains "$(<"$WORK/run")" "3 times"
pod_etcdctl kv-0 endpoint health --cluster

log "the turn of a deleted pod is repeated, with its hook"
declare_version 3.6.18
in_background apply -auto-approve
delete_in_turn
deleted=$STOPPED
await_stop
assert_eq "$STOPPED" "$deleted" "the member of the next hook"
release_hold
run_ended 0
assert_contains "$(<"$WORK/run")" "was deleted during its turn"
assert_settled 3 3.6.18
stop_writer load
