#!/usr/bin/env bash
# Takes a plain cluster to optional and then to required TLS under the writer, through crashes, as docs/how-to/tls.md shows.
# Then corrects the member list, and moves a member to another address.
# suite: full 3.5.37
# suite: nightly 3.6.18
# suite: nightly 3.7.5
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance certificates containers urls

version=${1:-3.5.37}
"$TESTS/fixtures/release-dir" "$RELEASES" "$version"
use_process_spec tls "release = \"$version\"" 'soak = "0s"'
converge
plain=$(endpoints) secure=$(endpoints | sed s/http:/https:/g)
ENDPOINTS=$plain
ids=$(member_ids)
run_expect 0 quorate cert init
issue_for_writer

log "optional"
start_writer plain "$plain"
declare_ca ca 'tls = "optional"'
drift_has urls-as-declared
show_plan
kill_in_any_run outcome update-peer-urls
converge
stop_writer plain
assert_not_contains "$(listed peerURLs)" http:
run_expect 0 quorate drift

log "required"
start_writer secure "$secure" "${TLS_WRITER[@]}"
declare_ca ca 'tls = "required"'
show_plan
assert_contains "$OUT" "plain HTTP clients will be cut off"
open_watch
undecided clients-locked-out quorate apply -auto-approve
close_watch
kill_at outcome rewrite-settings apply
converge
for url in ${plain//,/ }; do
  assert_fails "$CURL_REJECTED" "$url serves HTTP" curl -fsS -m 20 "$url/version"
  assert_fails "$CURL_REJECTED" "$url needs no certificate" curl -fsS -m 20 --cacert "$SPEC/ca.pem" "${url/http/https}/version"
done
ENDPOINTS=$secure CURL_TLS=("${TLS_CLIENT[@]}")
assert_eq "$(listed clientURLs)" "$(sorted "$secure")" "the client URLs"

log "a wrong peer URL in the member list"
peers=$(listed peerURLs) before=$(running)
lab_etcdctl member update "$(head -n 1 <<<"$ids")" --peer-urls=https://localhost:2380 >/dev/null
drift_has peer-url-listed
converge
assert_eq "$(listed peerURLs)" "$peers" "the peer URLs"
assert_eq "$(running)" "$before" processes
stop_writer secure

log "another address"
# shellcheck disable=SC2016 # HCL
sed -i 's/127.0.0.1:${var.ports/${var.address}:${var.ports/' "$SPEC"/*.hcl
ENDPOINTS=${secure//127.0.0.1/127.0.0.2}
start_writer moving "$secure,$ENDPOINTS" "${TLS_WRITER[@]}"
set_variable address '"127.0.0.2"'
show_plan
undecided endpoints-replaced quorate apply -auto-approve
accept endpoints-replaced
converge
stop_writer moving
assert_eq "$(listed peerURLs)" "${peers//127.0.0.1/127.0.0.2}" "the peer URLs"
assert_eq "$(member_ids)" "$ids" "the member IDs"
run_expect 0 quorate drift
assert_no_key_in "$SPEC/.quorate/runs"
assert_pages_show "$WORK/printed" tls members#change-an-address
