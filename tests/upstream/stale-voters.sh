#!/usr/bin/env bash
# etcd 3.6: after two restarts, raft counts the vote of a removed member, although `member list` does not show it.
#
#   stale-voters.sh DIR      DIR has etcd and etcdctl. Also needs curl. Uses six ports on 127.0.0.1, from $FIRST_PORT (23790).
#
# Exits with 0 if raft has the listed voters, with 1 if it does not, and with 2 if the cluster could not be set up.
#
# 1. The third member starts late, so the log begins with the cluster version 3.0.
# 2. A restart replays that entry. ClusterVersionSet takes it for a downgrade, and forces a snapshot after the first 1 MB
#    of entries (server/etcdserver/apply/apply.go).
# 3. That snapshot has the ConfState of its index, but the members of the backend, which is ahead (EtcdServer.snapshot).
# 4. The next restart validates the later removal against the snapshot's v2 store, and rejects it with ErrIDRemoved
#    (RaftCluster.ValidateConfigurationChange). Raft keeps the removed voter.
#
# Expected: three voters, which tolerate one failure. Observed on 3.6.14 and 3.6.18: four voters, and no write with one member
# down. 3.7 builds the ConfState from the backend, and is not affected.
# shellcheck disable=SC2317 # retry calls these functions
set -u
bin=${1:?the directory of etcd and etcdctl}
first_port=${FIRST_PORT:-23790}
work=$(mktemp -d)
pids=()
trap 'kill "${pids[@]}" 2>/dev/null; wait; rm -rf "$work"' EXIT

client_url() { echo "http://127.0.0.1:$((first_port + $1 - 1))"; }
peer_url() { echo "http://127.0.0.1:$((first_port + $1 + 2))"; }
ctl() { "$bin/etcdctl" --endpoints "$(client_url 1)" "$@"; }

retry() {
  local attempt
  for attempt in {1..120}; do
    "$@" >/dev/null 2>&1 && return
    sleep 0.5
  done
  echo "gave up after $attempt attempts: $*" >&2
  exit 2
}

start() {
  "$bin/etcd" --name "m$1" --data-dir "$work/m$1" \
    --listen-client-urls "$(client_url "$1")" --advertise-client-urls "$(client_url "$1")" \
    --listen-peer-urls "$(peer_url "$1")" --initial-advertise-peer-urls "$(peer_url "$1")" \
    --initial-cluster "m1=$(peer_url 1),m2=$(peer_url 2),m3=$(peer_url 3)" >>"$work/m$1.log" 2>&1 &
  pids[$1]=$!
}

stop() {
  kill "${pids[$1]}"
  wait "${pids[$1]}"
}

has_cluster_version() { curl -sf "$(client_url 1)/version" | grep -q "\"etcdcluster\":\"$1"; }
has_left_3_0() { curl -sf "$(client_url 1)/version" | grep -q '"etcdcluster":"3.[1-9]'; }
all_healthy() { "$bin/etcdctl" --endpoints "$(client_url 1),$(client_url 2),$(client_url 3)" endpoint health; }

# Only the leader reports any.
raft_voters() {
  local member
  for member in 1 2 3; do curl -sf "$(client_url "$member")/debug/vars"; done | grep -oE '[0-9a-f]+":[{]"match"' | cut -d '"' -f 1 | sort | xargs
}

start 1
start 2
retry has_cluster_version 3.0
start 3
retry has_left_3_0

retry ctl member add m4 --peer-urls http://127.0.0.1:1
for key in 1 2 3; do head -c 700000 /dev/zero | tr '\0' x | ctl put "large$key" >/dev/null || exit 2; done
retry ctl member remove "$(ctl member list | awk -F , '/unstarted/ { print $1 }')"

for member in 1 2 3 1 2 3; do
  stop "$member"
  start "$member"
  retry all_healthy
done

listed=$(ctl member list | cut -d , -f 1 | sort | xargs)
counted=$(raft_voters)
echo "member list: $listed"
echo "raft:        $counted"
grep -h -m 1 'Validation on configuration change failed' "$work/m1.log"
[[ $counted != "$listed" ]] || exit 0

stop 3
ctl --command-timeout 8s put key value 2>/dev/null || echo "with m3 down, the other two take no write"
exit 1
