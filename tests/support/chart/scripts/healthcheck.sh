#!/bin/sh
set -e
export ETCDCTL_USER="root:$ETCD_ROOT_PASSWORD"
etcdctl endpoint health
[ -f /bitnami/etcd/is-new ] || exit 0
etcdctl endpoint status | awk -F ', ' '{ print $2 }' >"$ETCD_DATA_DIR/member_id"
rm /bitnami/etcd/is-new
