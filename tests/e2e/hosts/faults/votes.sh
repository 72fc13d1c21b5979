#!/usr/bin/env bash
# A member that responds but does not replicate is no spare, and a link that a restart breaks keeps the next member running.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
start_lab 3
lab_etcd 3.5.37 --config env
use_lab_spec votes adopt 'release = "3.5.37"' 'soak = "0s"' 'verify = "hash"'
sed -i '/^  rollout {/a gate_timeout = "10s"' "$SPEC/cluster.hcl"

etcdctl() { etcdctl_at "${ENDPOINTS:-10.77.0.11:2379}" "$@"; }
on_all() { ENDPOINTS=10.77.0.11:2379,10.77.0.12:2379,10.77.0.13:2379 etcdctl "$@"; }
lead() { on_all move-leader "$(etcdctl member list | sed -n "s/, started, $1,.*//p")" >/dev/null; }
started_at() { on_host "$1" systemctl show -p ActiveEnterTimestampMonotonic --value etcd.service; }
# The client runs on the leader's host, so that its own packets arrive.
put_large_value() { on_host h1 "etcdctl --endpoints=10.77.0.11:2379 put large '$(printf '%9000s' x)'" >/dev/null; }
drop_large_packets() {
  "${IN_NET[@]}" nft -f - <<RULES
table bridge mtu {
  chain path {
    type filter hook forward priority 0
    ip saddr $1 meta length > 1400 drop
    ip daddr $1 meta length > 1400 drop
  }
}
RULES
}

log "the links of the leader drop large packets"
lead h1
drop_large_packets 10.77.0.11
assert_fails 1 "a large value was committed" put_large_value
run_expect 2 quorate status -json
assert_eq "$(jq -c '.status.causes[0] | [.members, (.cures[0].steps[0] | .action, .members)]' <<<"$OUT")" \
  '[["h2","h3"],"repair-network",["h1"]]'
run_expect 1 quorate prepare-stop h2
"${IN_NET[@]}" nft delete table bridge mtu
wait_for 90 "writes work again" put_large_value
wait_for 90 "all are healthy" quorate status

log "the links of h3 drop large packets"
lead h1
drop_large_packets 10.77.0.13
put_large_value
run_expect 2 quorate status -json
assert_eq "$(jq -c '.status | [.quorum.may_fail, .causes[0].members, .causes[0].cures[0].steps[0].action]' <<<"$OUT")" \
  '[0,["h3"],"repair-network"]'
run_expect 1 quorate prepare-stop h2
"${IN_NET[@]}" nft delete table bridge mtu
wait_for 90 "all are healthy" on_all endpoint health
run_expect 0 quorate status

log "from their next start on, h2 and h3 have no route to each other"
lead h1
for pair in h2:10.77.0.13 h3:10.77.0.12; do
  on_host "${pair%:*}" "mkdir -p /etc/systemd/system/etcd.service.d &&
    printf '[Service]\nExecStartPre=ip route replace unreachable ${pair#*:}\n' >/etc/systemd/system/etcd.service.d/route.conf &&
    systemctl daemon-reload"
done
before=$(started_at h1)
run_expect 1 quorate restart -auto-approve
assert_contains "$OUT$ERR" "h2 and h3 cannot reach each other"
assert_eq "$(started_at h1)" "$before" "the start of h1"
etcdctl put key value >/dev/null
