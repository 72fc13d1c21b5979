#!/usr/bin/env bash
# A verified backup as an operator would script it: saves a snapshot, restores it, starts etcd on the result, and compares its
# hash with a member's. It is the lower bound that quorate is compared with.
#
#   tests/baseline/verified-backup.sh RELEASE_DIR ENDPOINT FILE
set -euo pipefail

release=${1:?usage: tests/baseline/verified-backup.sh RELEASE_DIR ENDPOINT FILE} endpoint=$2 file=$3
copy=http://127.0.0.1:23790
work=$(mktemp -d)
trap 'kill -KILL "${etcd:-}"; wait 2>/dev/null; rm -rf "$work"' EXIT

ctl() { "$release/etcdctl" --command-timeout 10m --endpoints "$@"; }
hash_of() { ctl "$1" endpoint hashkv --rev "$revision" | cut -d, -f2; }

ctl "$endpoint" snapshot save "$file" >/dev/null 2>&1
"$release/etcdutl" snapshot restore "$file" --data-dir "$work/data" >/dev/null 2>&1
"$release/etcd" --data-dir "$work/data" --quota-backend-bytes 8589934592 --listen-client-urls "$copy" \
  --advertise-client-urls "$copy" --listen-peer-urls http://127.0.0.1:23800 2>/dev/null &
etcd=$!
timeout 600 sh -c "until curl -fsS -m 2 $copy/health >/dev/null 2>&1; do sleep 0.05; done"
revision=$(ctl "$copy" endpoint status -w json | jq '.[0].Status.header.revision')
hash_of "$endpoint" >"$work/hash" &
restored=$(hash_of "$copy")
wait $!
[[ $restored == "$(<"$work/hash")" ]]
