#!/usr/bin/env bash
# Adds, replaces and removes static pods, and recovers them from a lost quorum.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support pods

start_lab 3 --containers
lab_install static-pods 3.6.18 --hosts "h1 h2"
import_pods h1
pod_etcdctl h1 put kept value
voters() { pod_etcdctl "$1" member list | awk -F ', ' '$6 == "false" { print $3 }' | sort | xargs; }

log "a new member gets a manifest like the others"
declare_in_cluster 'member "h3" { address = "10.77.0.13" }'
change apply
assert_pod h3 3.6.18
assert_eq "$(voters h3)" "h1 h2 h3" voters
assert_contains "$(on_host h3 cat "$MANIFEST")" "etcd.advertise-client-urls: https://10.77.0.13:2379"

log "a replaced member keeps its manifest"
change apply -replace=h2
assert_pod h2 3.6.18
run_expect 0 on_host h2 'test -s /var/lib/etcd.quorate-replaced-*/member/snap/db'
assert_contains "$(pod_etcdctl h2 get kept --consistency=s)" value

log "recover rebuilds the cluster from one member"
# shellcheck disable=SC2016 # the host expands it
for host in h2 h3; do on_host "$host" 'rm -r /var/lib/etcd/member; kill -9 $(pgrep -x etcd); mv '"$MANIFEST $PARKED"; done
change recover
for host in h1 h2 h3; do assert_pod "$host" 3.6.18; done
assert_not_contains "$(on_host h1 cat "$MANIFEST")" force-new-cluster
assert_eq "$(voters h3)" "h1 h2 h3" voters
assert_contains "$(pod_etcdctl h3 get kept)" value

log "a removed member leaves nothing in the folder"
sed -i 's/^  member "h1" {$/&\n    state = "absent"/' "$SPEC/cluster.hcl"
change apply
assert_no_output "the manifests of h1" on_host h1 ls -A "${MANIFEST%/*}"
is_stopped h1 || fail "h1 still runs"
assert_eq "$(voters h3)" "h2 h3" voters
