#!/bin/sh
etcdctl --user "root:$ETCD_ROOT_PASSWORD" member remove "$(cat "$ETCD_DATA_DIR/member_id")" >/bitnami/etcd/member_removal.log
