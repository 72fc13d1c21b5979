#!/usr/bin/env bash
# Imports a Docker cluster in kubespray's layout, and upgrades it from preloaded images under a writing client. Only the
# image's tag and an option that 3.6 drops change on the hosts.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support containers pages

start_lab 3 --containers
lab_install containers 3.5.37 kubespray --preload 3.6.18 --set enable-v2=false
each_lab_host save_definitions
import_lab kubespray
assert_contains "$(cat "$SPEC/cluster.hcl")" 'runtime "container" { unit = "etcd.service" }'
page_shows_lab_plan how-to/containers "$UNMARKED_STEPS" "${PLAN_FOOTNOTES[@]}"

start_writer upgrade "$ENDPOINTS"
change_version 3.6.18
stop_writer upgrade
lab_at_version 3.6.18
for host in h1 h2 h3; do
  assert_eq "$(changed_lines "$host")" '< ETCD_ENABLE_V2=false
< 10.77.0.1:5000/etcd:3.5.37-0 \
> 10.77.0.1:5000/etcd:3.6.18-0 '\\ "changes on $host"
done
run_expect 0 quorate drift
