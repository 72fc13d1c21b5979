#!/usr/bin/env bash
# Restores a static pod whose manifest was moved away by hand, and whose first start fails.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support pods

start_lab 1 --containers
lab_install static-pods 3.5.37
import_pods h1
pod_etcdctl h1 put before backup
run_expect 0 quorate backup
backup=$(ls "$SPEC/.quorate/backups")

log "the data is not called lost, and the refusals say where the manifest belongs"
on_host h1 mv "$MANIFEST" /root/etcd.yaml
wait_for 60 "the member has stopped" is_stopped h1
run_expect 2 quorate status
assert_contains "$OUT" member-found
assert_not_contains "$OUT" cluster-created
run_expect 1 quorate plan
assert_contains "$OUT$ERR" "$PARKED"
run_expect 1 quorate restore -auto-approve "$backup"
assert_contains "$OUT$ERR" "$PARKED"

log "the run that finishes a restore names the components to restart"
on_host h1 "sed -i 's/- --name=h1/&\n    - --mistyped/' /root/etcd.yaml && mv /root/etcd.yaml $PARKED"
run_expect 1 quorate restore -auto-approve "$backup"
assert_contains "$OUT$ERR" "no member came up"
on_host h1 sed -i /--mistyped/d "$MANIFEST"
change restore "$backup"
assert_contains "$CHANGED" "kube-apiserver, kube-controller-manager and kube-scheduler"
assert_pod h1 3.5.37
assert_contains "$(pod_etcdctl h1 get before)" backup
