#!/usr/bin/env bash
# Restores a snapshot as an operator would script it: copies the file to all hosts at once, restores it there, and restarts
# the members on the result. It is the lower bound that quorate is compared with.
#
#   LAB_DIR=DIR tests/lab/net tests/baseline/restore.sh SNAPSHOT
#
# The hosts need etcdutl beside etcd, or an etcdctl before 3.6. The old data is left in DATA.old.
set -euo pipefail

lab_dir=${LAB_DIR:?set LAB_DIR to the lab directory}
snapshot=${1:?usage: LAB_DIR=DIR tests/lab/net tests/baseline/restore.sh SNAPSHOT}
# shellcheck source=/dev/null
. "$lab_dir/etcd.env"
peers=$(awk '{ printf "%s%s=http://%s:2380", (NR > 1 ? "," : ""), $1, $2 }' "$lab_dir/hosts")
work=$(mktemp -d)

remote() { ssh -F "$lab_dir/ssh_config" -o BatchMode=yes -o ControlMaster=auto -o ControlPersist=60 -o ControlPath="$work/%n" "$@"; }
disconnect() { remote "$1" -O exit 2>/dev/null || true; }

# Runs `FUNCTION HOST ADDRESS` for all hosts at once.
each_host() {
  local host address pid pids=()
  while read -r host address _; do
    "$1" "$host" "$address" </dev/null &
    pids+=($!)
  done <"$lab_dir/hosts"
  for pid in "${pids[@]}"; do wait "$pid"; done
}
trap 'each_host disconnect; rm -rf "$work"' EXIT

restore() {
  remote "$1" "set -e; cat >$DATA.db; tool=${BINARY%/*}/etcdutl; [ -x \$tool ] || tool=${BINARY%/*}/etcdctl
    \$tool snapshot restore $DATA.db --data-dir $DATA.new --name $1 --initial-cluster $peers --initial-cluster-token restored-$$ \
      --initial-advertise-peer-urls http://$2:2380 >/dev/null 2>&1
    rm $DATA.db; chown -R --reference=$DATA $DATA.new" <"$snapshot"
}

# A leader that is stopped along with its followers would try to transfer leadership for seven seconds.
stop_follower() { remote "$1" "curl -s http://127.0.0.1:2379/metrics | grep -q '^etcd_server_is_leader 1' || systemctl stop $UNIT"; }
stop() { remote "$1" "systemctl stop $UNIT"; }

start() {
  remote "$1" "set -e; mv $DATA $DATA.old; mv $DATA.new $DATA; systemctl start --no-block $UNIT
    timeout 600 sh -c 'until curl -fsS -m 2 http://127.0.0.1:2379/health >/dev/null 2>&1; do sleep 0.1; done'"
}

each_host restore
each_host stop_follower
sleep 0.3
each_host stop
each_host start
