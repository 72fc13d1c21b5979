#!/usr/bin/env bash
# The host of a single member with TLS comes back at another address.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance certificates containers urls
accept endpoints-replaced

start_lab 1 --tls
lab_etcd 3.5.37 --tls
"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
import_lab single "-release=file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz"
allow_downtime
lab_etcdctl put fruit apple >/dev/null
move_host h1
declare_moved h1
plan_refused urls-as-declared "is not valid for 10.77.0.21"
declare_block certificates "ca_cert = file(\"$LAB_DIR/pki/ca.crt\")" "ca_key = file(\"$LAB_DIR/pki/ca.key\")"
converge
assert_eq "$(listed peerURLs)" https://10.77.0.21:2380 "the peer URL"
assert_eq "$(lab_etcdctl get --print-value-only fruit)" apple "the key"
