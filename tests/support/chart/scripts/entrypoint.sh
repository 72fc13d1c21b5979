#!/bin/sh
# Records each start, because the real script may change the member list at any of them.
echo >>/bitnami/etcd/script-starts
# The real one may wait for its peers for minutes.
[ ! -e /bitnami/etcd/waits ] || exec sleep infinity
! grep -qs removed /bitnami/etcd/member_removal.log || rm -r "$ETCD_DATA_DIR"
[ "$(wc -l </bitnami/etcd/script-starts)" != 1 ] || touch /bitnami/etcd/is-new
exec env -u ETCD_ROOT_PASSWORD ETCD_AUTO_TLS=false etcd
