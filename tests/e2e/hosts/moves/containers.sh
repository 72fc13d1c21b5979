#!/usr/bin/env bash
# Moves the data and the WAL of each kind of container, and back.
# suite: nightly static-pods
# suite: nightly kubespray
# suite: nightly docker
# suite: nightly podman
# suite: nightly compose
# suite: nightly compose-env
# suite: nightly bare-docker
# suite: nightly bare-podman
# suite: nightly quadlet
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support containers moves
accept data-not-durable

log "$1"
start_lab 1 --containers
if [[ $1 == static-pods ]]; then lab_install static-pods 3.5.37; else lab_install containers 3.5.37 "$1"; fi
import_lab moves
allow_downtime
add_disk h1 /mnt/fast
old=$(sed -n 's/^ *data_dir *= "\(.*\)"/\1/p' "$SPEC/cluster.hcl")
lab_etcdctl put before yes

declare_data_dir /mnt/fast/etcd
declare_wal_dir /mnt/fast/log/wal
apply_spec
assert_not_contains "$APPLIED" etcd.local
assert_runs_in /mnt/fast/etcd /mnt/fast/log/wal h1
on_host h1 test ! -e "$old/member"
lab_etcdctl put between yes
run_expect 0 quorate drift

declare_data_dir "$old"
declare_wal_dir
apply_spec
assert_runs_in "$old" "$old/member/wal" h1
assert_eq "$(lab_etcdctl get --prefix be --print-value-only | xargs)" "yes yes"
[[ $1 != compose ]] || assert_no_output "volumes that a prune would delete" on_host h1 docker volume ls -qf dangling=true
