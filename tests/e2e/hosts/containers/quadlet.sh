#!/usr/bin/env bash
# Imports, upgrades and restarts a member whose unit Quadlet generates.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support containers

start_lab 1 --containers
lab_install containers 3.5.37 quadlet --preload 3.6.18 --set enable-v2=false
on_host h1 systemctl stop etcd
starts_from_import 'runtime "container" { unit = "etcd.service" }'
import_lab quadlet
allow_downtime
lab_etcdctl put fruit apple >/dev/null
change_version 3.6.18
lab_at_version 3.6.18
assert_eq "$(on_host h1 "grep -E '^Image=|V2' /etc/containers/systemd/etcd.container")" Image=10.77.0.1:5000/etcd:3.6.18-0 "the file"
add_to_cluster 'settings = { quota-backend-bytes = "4000000000" }'
apply_spec
assert_contains "$(on_host h1 cat /etc/containers/systemd/etcd.container)" $'\nEnvironment=ETCD_QUOTA_BACKEND_BYTES=4000000000\n'
run_expect 0 quorate restart -auto-approve
run_expect 0 quorate drift
assert_eq "$(lab_etcdctl get --print-value-only fruit)" apple "the key"
