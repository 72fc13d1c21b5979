#!/usr/bin/env bash
# Adds, replaces and removes systemd members: in a cluster that quorate created, and in adopted ones.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support lab-members
accept initial-cluster-outdated

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
start_lab 4 --tls

log "a created cluster"
use_lab_spec created create 'release = "3.5.37"'
change
start_writer created http://10.77.0.11:2379 --api v3
change -replace=h2
assert_unit h2 "active enabled"
run_expect 0 on_host h2 'test -s /var/lib/etcd.quorate-replaced-*/member/snap/db'
log "a replacement at a new address"
on_host h3 systemctl disable --now etcd
sed -i 's/10.77.0.13/10.77.0.14/' "$SPEC"/*.hcl
change -replace=h3
assert_unit h4 "active enabled"
stop_writer created
clear_hosts

log "an adopted cluster with an environment file"
lab_etcd 3.5.37 --config env --hosts "h1 h2 h3"
use_lab_spec env adopt 'release = "3.5.37"'
change -replace=h2
assert_unit h2 "active enabled"
# It still runs with the options of its first start, which are no drift.
run_expect 0 quorate drift
log "a member whose host is gone"
sed -i 's/member "h3" .*/member "h3" {\n    address = "10.77.0.99"\n    state   = "absent"\n  }/' "$SPEC"/*.hcl
on_host h3 systemctl stop etcd
change
clear_hosts

log "an adopted cluster with a config file, TLS and its own account"
lab_etcd 3.5.37 --config file --tls --user etcd --hosts "h1 h2 h3" --set snapshot-count=6000
use_lab_spec file adopt 'release = "3.5.37"'
start_writer file "$ENDPOINTS" --api v3 "${WRITER_TLS[@]}"
sed -i 's/^  member "h3" .*/&\n  member "h4" { address = "10.77.0.14" }/' "$SPEC"/*.hcl
run_expect 1 quorate plan
assert_contains "$OUT$ERR" certificate-readable
tar -cf - -C "$LAB_DIR/pki" ca.crt -C h4 . | on_host h4 'mkdir -p /etc/etcd/pki && tar -C /etc/etcd/pki --no-overwrite-dir -xf - &&
  { id etcd || useradd --system --user-group etcd; } && chown -R etcd: /etc/etcd/pki'
log "an unreachable peer port"
on_host h4 ip route add unreachable 10.77.0.12
run_expect 1 quorate apply -auto-approve
assert_contains "$OUT$ERR" "the host of h4 cannot reach https://10.77.0.12:2380"
on_host h4 ip route del unreachable 10.77.0.12
change
assert_contains "$(on_host h4 systemctl cat etcd)" --config-file=/etc/etcd/etcd.yml
assert_contains "$(on_host h4 cat /etc/etcd/etcd.yml)" "snapshot-count: 6000"
change -replace=h2
sed -i 's/member "h1" .*/member "h1" {\n    address = "10.77.0.11"\n    state   = "absent"\n  }/' "$SPEC"/*.hcl
change
assert_unit h1 "inactive disabled"
run_expect 0 on_host h1 'test -s /var/lib/etcd.quorate-replaced-*/member/snap/db && test ! -e /var/lib/etcd/member'
stop_writer file
