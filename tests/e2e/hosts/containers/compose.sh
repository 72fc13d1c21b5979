#!/usr/bin/env bash
# Runs every command on a cluster under Docker Compose, with named volumes and published ports on two hosts, and the
# host's network and an environment map on the third. One host has its own project name and another service.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support containers container-life

start_lab 3 --containers
lab_install containers 3.5.37 compose,compose,compose-env --set enable-v2=false
"$TESTS/lab/registry" 3.6.18 pause
on_host h3 'cd /opt/etcd && docker compose down && printf "  other:\n    image: 10.77.0.1:5000/pause:3.10.1\n" >>compose.yaml &&
  docker compose -p custom up -d' 2>/dev/null
other_pid=$(on_host h3 pgrep -x pause)
wait_for 20 "the cluster is healthy again" lab_etcdctl endpoint health
import_lab compose
assert_contains "$(cat "$SPEC/cluster.hcl")" 'compose_file = "/opt/etcd/compose.yaml" service = "etcd"'

container_life
assert_eq "$(on_host h3 pgrep -x pause)" "$other_pid" "the process of the other service"
assert_eq "$(on_host h3 "docker ps -a --format '{{.Names}}'" | sort | xargs)" "custom-etcd-1 custom-other-1" "the containers of h3"

# The first update fails, as it does if the container exits at that moment.
on_host h3 'cat >/usr/local/sbin/docker && chmod +x /usr/local/sbin/docker' <<'SCRIPT'
#!/bin/sh
if [ "$1" = update ] && mkdir /root/update-failed; then exit 1; fi
exec /usr/bin/docker "$@"
SCRIPT
removes_a_member
run_expect 0 on_host h3 test -d /root/update-failed
