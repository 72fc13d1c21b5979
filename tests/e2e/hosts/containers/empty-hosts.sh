#!/usr/bin/env bash
# Restores each kind of container onto an empty host, first as a copy.
# suite: nightly compose
# suite: nightly bare-docker
# suite: nightly bare-podman
# suite: nightly quadlet
# suite: nightly docker
# suite: nightly kubespray
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support containers rebuild
accept backup-unproved old-members-stopped

start_lab 2 --containers
"$TESTS/lab/registry" 3.5.37
kind=$1
lab_install containers 3.5.37 "$kind" --hosts h1
case $kind in
  bare-podman | quadlet) lab_function lab_load_images h2 podman 3.5.37 ;;
  *) lab_function lab_start_engine h2 docker 3.5.37 ;;
esac
# The engine's plugins are links to the fixtures.
on_host h1 'tar -cf - --ignore-failed-read /usr/local/lib/docker /etc/systemd/system-generators 2>/dev/null' | on_host h2 tar -C / -xf -
import_lab prod
add_to_cluster "backup { to = \"$SPEC.store\" }"
lab_etcdctl put kept yes
back_up
before=$(definitions h1)

log "a drill leaves the spare host empty"
mkdir "$WORK/drill"
sed 's/10\.77\.0\.11/10.77.0.12/g' "$SPEC/cluster.hcl" >"$WORK/drill/cluster.hcl"
SPEC=$WORK/drill run_expect 0 quorate restore -as-copy -auto-approve "$BACKUP"
SPEC=$WORK/drill ENDPOINTS=${ENDPOINTS//0.11/0.12} assert_rebuilt
SPEC=$WORK/drill run_expect 0 quorate destroy -copy -auto-approve
assert_fails 1 "etcd runs on h2" on_host h2 pgrep -x etcd

log "the host is lost"
lose_host 1 2
run_expect 0 quorate restore -auto-approve "$BACKUP"
assert_rebuilt
assert_eq "$(definitions h2 | grep -v '^#\|^$')" "$(grep -v '^#\|^$' <<<"${before//10.77.0.11/10.77.0.12}")" "the files of $kind"
