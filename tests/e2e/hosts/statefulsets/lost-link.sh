#!/usr/bin/env bash
# Upgrades a StatefulSet through a vanished controller and a lost link.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support containers statefulset link

pod_serves() { pod_etcdctl "$1" --dial-timeout=2s --command-timeout=2s endpoint health; }

start_kubernetes 3.6.18
allow_changes
create_statefulset kv http
import_statefulset kv
add_holding_hook
declare_version 3.6.18
write_to_pods start_writer load

log "the controller vanishes while a pod is stopped"
hold_at_stop
in_background apply -auto-approve
await_stop
assert_fails 1 "$STOPPED serves although it is stopped" pod_serves "$STOPPED"
vanishes pod_serves "$STOPPED"
assert_eq "$(version_of_pod "$STOPPED")" 3.5.37 "the version of the pod that came back"

log "a fresh checkout loses its link while a pod is stopped"
rm -rf "${SPEC:?}/.quorate"
hold_at_stop
in_background apply -auto-approve -lock-timeout=3m
await_stop
loses_link pod_serves "$STOPPED"
run_ended 0
assert_contains "$(<"$WORK/run")" "$LINK_NOTICE"
assert_settled 3 3.6.18
stop_writer load
