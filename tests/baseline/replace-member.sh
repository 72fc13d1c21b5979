#!/usr/bin/env bash
# Replaces a stopped member in place, as an operator would script it with etcdctl, over one SSH master connection per
# host. It is the lower bound that quorate is compared with.
#
#   LAB_DIR=DIR tests/lab/net tests/baseline/replace-member.sh HOST THROUGH_HOST OUT_DIR
#
# Expects a cluster from `tests/lab/install-etcd --config env`.
set -euo pipefail

lab_dir=${LAB_DIR:?set LAB_DIR to the lab directory}
host=${1:?usage: LAB_DIR=DIR tests/lab/net tests/baseline/replace-member.sh HOST THROUGH_HOST OUT_DIR}
through=${2:?a healthy host is required}
out=${3:?the backup directory is required}
# shellcheck source=/dev/null
. "$lab_dir/etcd.env"

work=$(mktemp -d)
mkdir -p "$out"
remote() { ssh -F "$lab_dir/ssh_config" -o BatchMode=yes -o ControlMaster=auto -o ControlPersist=60 -o ControlPath="$work/%n" "$@"; }
close_masters() {
  local h
  for h in "$host" "$through"; do remote "$h" -O exit 2>/dev/null || true; done
  rm -rf "$work"
}
trap close_masters EXIT

# shellcheck disable=SC2153 # from etcd.env
etcdctl="${BINARY%/*}/etcdctl"
# shellcheck disable=SC2153 # from etcd.env
if [[ $ENDPOINTS == https:* ]]; then
  etcdctl+=" --endpoints=https://127.0.0.1:2379 --cacert=/etc/etcd/pki/ca.crt --cert=/etc/etcd/pki/client.crt --key=/etc/etcd/pki/client.key"
fi
# retry COMMAND: runs it on the healthy host until it succeeds, because etcd refuses changes for a while.
retry() { remote "$through" "timeout 60 sh -c 'until $1 2>/dev/null; do sleep 0.05; done'"; }

remote "$host" true &
remote "$through" "$etcdctl snapshot save /tmp/snapshot >/dev/null 2>&1 && cat /tmp/snapshot && rm /tmp/snapshot" >"$out/snapshot.db"
wait $!
# The last 32 bytes are the SHA-256 of the rest.
[[ $(head -c -32 "$out/snapshot.db" | sha256sum | cut -d' ' -f1) == \
  "$(tail -c 32 "$out/snapshot.db" | od -An -v -tx1 | tr -d ' \n')" ]] || {
  echo "baseline: the snapshot's hash is wrong" >&2
  exit 1
}

read -r old_id peer_url < <(remote "$through" "$etcdctl member list" | awk -F', ' -v name="$host" '$3 == name { print $1, $4 }')
retry "$etcdctl member remove $old_id" >/dev/null
added=$(retry "$etcdctl member add $host --learner --peer-urls=$peer_url")
new_id=$(awk '$1 == "Member" { print $2 }' <<<"$added")
# shellcheck disable=SC2153 # from etcd.env
grep '^ETCD_INITIAL_CLUSTER' <<<"$added" | remote "$host" "set -e; systemctl stop $UNIT
  mv $DATA $DATA.quorate-by-hand; mkdir -m 700 $DATA; chown --reference=$DATA.quorate-by-hand $DATA
  sed -i '/^ETCD_INITIAL_CLUSTER\(_STATE\)\?=/d' /etc/default/etcd; cat >>/etc/default/etcd
  systemctl start $UNIT"
retry "$etcdctl member promote $new_id" >/dev/null
retry "$etcdctl endpoint health --cluster" >/dev/null
