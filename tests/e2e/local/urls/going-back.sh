#!/usr/bin/env bash
# A move to TLS is interrupted, and the earlier spec is applied. It must bring the cluster back, or name the way forward.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance certificates containers urls
accept revisions-go-back

version=3.6.18
"$TESTS/fixtures/release-dir" "$RELEASES" "$version"

# converges_or_advises: applies the spec without TLS. If that is refused, follows the advice.
converges_or_advises() {
  if ! quorate apply -auto-approve >"$WORK/back" 2>&1; then
    assert_contains "$(<"$WORK/back")" 'with tls = "optional"'
    declare_ca ca 'tls = "optional"'
    converge
  fi
  run_expect 0 quorate plan -detailed-exitcode
  run_expect 0 lab_etcdctl endpoint health
  assert_eq "$(listed peerURLs | tr , '\n' | cut -d: -f1 | sort -u | wc -l)" 1 "the number of peer schemes"
}

points=("outcome rewrite-settings" "outcome start" "intent stop")
for point in "${points[@]}" "outcome update-peer-urls"; do
  log "to optional, until the $point"
  use_process_spec "back-${point#* }" "release = \"$version\"" 'soak = "0s"' 'verify = "hash"'
  converge
  ENDPOINTS=$(endpoints)
  run_expect 0 quorate cert init
  cp "$SPEC"/*.hcl "$WORK"
  declare_ca ca 'tls = "optional"'
  # shellcheck disable=SC2086 # two words
  kill_in_any_run $point
  cp "$WORK"/*.hcl "$SPEC"
  converges_or_advises
  [[ $point == *update-peer-urls ]] || "$TESTS/cluster/stop" "$SPEC"
done

points=("outcome start" "outcome rewrite-settings")
for point in "${points[@]}" finished; do
  log "to required, until it has $point, and back to optional"
  declare_ca ca 'tls = "required"'
  # shellcheck disable=SC2086 # two words
  if [[ $point == finished ]]; then converge; else kill_at $point apply; fi
  declare_ca ca 'tls = "optional"'
  converge
  assert_eq "$(listed clientURLs)" "$(sorted "$ENDPOINTS")" "the client URLs"
  run_expect 0 lab_etcdctl endpoint health
done

log "the rollback points of an upgrade from before TLS was required"
"$TESTS/cluster/stop" "$SPEC"
"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
use_process_spec points 'release = "3.5.37"' 'soak = "0s"' 'verify = "hash"'
converge
ENDPOINTS=$(endpoints)
run_expect 0 quorate cert init
declare_ca ca 'tls = "optional"'
converge
set_variable release "\"$version\""
set_variable settings '{ snapshot-count = "5000" }'
set_variable settings_policy '"rewrite"'
converge
declare_ca ca 'tls = "required"'
converge
run_expect 0 quorate rollback -points -auto-approve
assert_contains "$OUT" "members, addresses, certificates"
assert_fails "$CURL_REJECTED" "a client without a certificate is served" curl -fsS -m 5 -k "$(endpoint m1 | sed s/http/https/)/version"
set_variable release '"3.5.37"'
run_expect 0 quorate plan -detailed-exitcode
