#!/usr/bin/env bash
# Takes an adopted cluster from plain HTTP to required TLS with authentication in one apply, and then moves all three addresses. One
# writer runs throughout.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance certificates containers urls
accept endpoints-replaced

start_lab 3
lab_etcd 3.5.37 --config env --user etcd
"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
import_lab secure "-release=file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz"
ids=$(member_ids)
run_expect 0 quorate cert init
issue_for_writer
secure=${ENDPOINTS//http:/https:}
start_writer all "$ENDPOINTS,$secure,${secure//0.1/0.2}" "${TLS_WRITER[@]}" --user app:s3cret

log "TLS and authentication"
declare_ca ca 'tls = "required"'
declare_block client 'user = "quorate"' 'password = "s3cret-admin"'
declare_block auth 'role "app" {' 'permission "readwrite" { prefix = "quorate-writer" }' '}' \
  'user "app" {' 'password = "s3cret"' 'roles = ["app"]' '}'
converge
ENDPOINTS=$secure CURL_TLS=("${TLS_CLIENT[@]}")
run_expect 1 lab_etcdctl get x
assert_contains "$ERR" "permission denied"
CURL_TLS+=(--user quorate:s3cret-admin)
run_expect 0 quorate drift

log "addresses"
for n in 1 2 3; do
  on_host "h$n" "ip address add 10.77.0.2$n/24 dev \$(ip -o -4 address show to 10.77.0.1$n | cut -d' ' -f2)"
  sed -i "s/^10.77.0.1$n,/10.77.0.2$n,&/" "$LAB_DIR/known_hosts"
  # The writer has been trying this address, so an ARP lookup that is about to fail may be pending.
  wait_for 20 "h$n answers at its new address" "${IN_NET[@]}" ssh -n -F "$LAB_DIR/ssh_config" "10.77.0.2$n" true
done
declare_moved h1 h2 h3
kill_at intent update-peer-urls apply
converge
ENDPOINTS=${secure//0.1/0.2}
assert_eq "$(listed peerURLs)" "${ENDPOINTS//2379/2380}" "the peer URLs"
assert_eq "$(listed clientURLs)" "$ENDPOINTS" "the client URLs"
assert_eq "$(member_ids)" "$ids" "the member IDs"
assert_no_output "old addresses" each_lab_host on_host_first 'sed -n /10.77.0.1/p /etc/default/etcd'
run_expect 0 quorate drift
stop_writer all
