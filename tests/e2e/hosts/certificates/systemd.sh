#!/usr/bin/env bash
# Renews certificates and rotates the CA of adopted systemd members under the writer. Then adds a member, and creates a
# cluster, with issued certificates.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support lab-members certificates

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
PKI_DAYS=365 start_lab 4 --tls
lab_etcd 3.5.37 --tls --user etcd --hosts "h1 h2 h3"
use_lab_spec adopted adopt 'release = "3.5.37"' 'soak = "0s"'
cp "$LAB_DIR/pki/ca.crt" "$SPEC/old.pem"
cp "$LAB_DIR/pki/ca.key" "$SPEC/old-key.pem"
OLD_CA=old PKI=/etc/etcd/pki
rotate_on_lab_hosts

log "a new member"
declare_host h4
accept initial-cluster-outdated
converge
ENDPOINTS=https://10.77.0.14:2379 assert_clients new-app old-app
assert_eq "$(on_host h4 "stat -c '%U %a' $PKI/peer.key")" "etcd 600" "the new member's key"

log "a new cluster"
clear_hosts
adopted=$SPEC
use_lab_spec created create 'release = "3.5.37"'
cp "$adopted"/*.pem "$SPEC/"
declare_ca new
accept shared-ca
converge
assert_served_by new
assert_clients new-app old-app
