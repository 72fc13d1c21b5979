#!/usr/bin/env bash
# The members that a recovery has lost return without a route to the survivor, and serve as a second cluster.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support containers

ask() { ENDPOINTS=http://10.77.0.1$1:2379 lab_etcdctl "${@:2}"; }
power_lost_hosts() { for host in h2 h3; do "$TESTS/lab/power" "$host" "$1"; done; }
route_to_lost_hosts() { on_host h1 "ip route $1 blackhole 10.77.0.12/31"; }

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
start_lab 3
lab_etcd 3.5.37 --config env
import_lab prod "-release=file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz"
ask 1 put owner both
power_lost_hosts off
run_expect 0 quorate recover -auto-approve -lost=h2 -lost=h3
route_to_lost_hosts add
power_lost_hosts on
ask 1 put owner survivor
wait_for 30 "the lost members accept writes" ask 2 put owner returned
ask 2 put higher revision

log "the fork is the only cause, and no command picks a side"
run_expect 2 quorate status -json
assert_eq "$(json "$WORK/OUT" '[.status.causes[].kind] | join(" ")')" forked "the causes"
stop=$(json "$WORK/OUT" '.status.causes[0].cures[0].steps[0].text')
assert_eq "$(grep -oE '10\.77\.0\.[0-9]+' <<<"$stop" | xargs)" "10.77.0.12 10.77.0.13" "the hosts to stop"
mapfile -t accept < <(json "$WORK/OUT" '.status.causes[0].cures[0].steps[1].args[]')
run_expect 1 quorate backup
assert_contains "$ERR" "second cluster"

log "the advice settles it"
for host in h2 h3; do on_host "$host" systemctl disable --now etcd; done
route_to_lost_hosts del
run_expect 0 quorate "${accept[@]}"
run_expect 0 quorate apply -auto-approve -replace=h2 -replace=h3
run_expect 0 quorate status
assert_eq "$(ask 3 get owner --print-value-only)" survivor "the data"
