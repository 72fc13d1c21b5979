#!/usr/bin/env bash
# Runs every command on members that only `docker run` or `podman run` has started.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support containers container-life

start_lab 3 --containers
lab_install containers 3.5.37 bare-docker,bare-podman,bare-docker --preload 3.6.18 --set enable-v2=false
import_lab bare
assert_contains "$(<"$SPEC/cluster.hcl")" 'runtime "container" { name = "etcd" }'

engine() { on_host "$1" "$with_engine \$engine ${*:2}"; }
configuration() {
  engine "$1" inspect "${2:-etcd}" | jq -c '.[0] | [.Config.Labels.team, (.Config.Env | map(select(test("^TZ")))), (.Mounts | map(.Source) | sort),
    (.HostConfig | .RestartPolicy.Name, .NetworkMode, .PortBindings, .Memory)]'
}
each_lab_host save_definitions
before=$(each_lab_host configuration)

log "an upgrade keeps the configuration, and the old container"
start_writer upgrade "$ENDPOINTS"
change_version 3.6.18
stop_writer upgrade
lab_at_version 3.6.18
assert_eq "$(each_lab_host configuration)" "$before" "the configurations"
for host in h1 h2 h3; do
  assert_eq "$(engine "$host" inspect etcd.quorate-3.5.37-0 | jq -r '.[0] | "\(.State.Running) \(.HostConfig.RestartPolicy.Name)"')" "false no" "the old container"
done
run_expect 0 quorate drift

rolls_back
assert_eq "$(each_lab_host configuration)" "$before" "the configurations"
repairs
maintains
assert_eq "$(each_lab_host configuration)" "$before" "the configurations"

log "a reboot starts the container, and not the old one"
"$TESTS/lab/power" h1 off
"$TESTS/lab/power" h1 on
wait_for 60 "the cluster is healthy" quorate status
removes_a_member
