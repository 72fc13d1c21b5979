#!/usr/bin/env bash
# etcd 3.4.23 never gets a client port with both HTTP and HTTPS, and the refusal's advice leads to TLS.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance certificates containers urls

assert_port_refused() {
  run_expect 1 quorate apply -auto-approve
  assert_contains "$OUT$ERR" shared-client-port
  assert_contains "$OUT$ERR" 3.4.25
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.4.23 3.5.37
use_process_spec shared 'release = "3.4.23"' 'soak = "0s"' 'verify = "hash"'
converge
ENDPOINTS=$(endpoints) before=$(running)
run_expect 0 quorate cert init
issue_for_writer
start_writer plain "$ENDPOINTS"

log "a running cluster is left as it is"
for mode in required optional; do
  declare_ca ca "tls = \"$mode\""
  assert_port_refused
done
assert_eq "$(running)" "$before" processes

log "after an upgrade, it gets TLS"
sed -i '/^  certificates {$/,/^  }$/d' "$SPEC"/*.hcl
set_variable release '"3.5.37"'
converge
declare_ca ca 'tls = "optional"'
converge
stop_writer plain
assert_not_contains "$(listed peerURLs)" http:
for url in ${ENDPOINTS//,/ }; do
  assert_contains "$(curl -fsS -m 5 "${TLS_CLIENT[@]}" "${url/http/https}/version")" 3.5.37
done
run_expect 0 quorate drift

log "a new cluster can have only HTTPS"
use_process_spec new 'release = "3.4.23"' 'soak = "0s"' 'verify = "hash"'
sed -i 's|"http://|"https://|' "$SPEC"/*.hcl
run_expect 0 quorate cert init
declare_ca ca 'tls = "optional"'
assert_port_refused
declare_ca ca 'tls = "required"'
converge
declare_ca ca 'tls = "optional"'
assert_port_refused
