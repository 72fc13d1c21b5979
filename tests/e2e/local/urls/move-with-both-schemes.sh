#!/usr/bin/env bash
# A member that serves TLS but advertises HTTP moves only with a certificate for its new address.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support urls
accept endpoints-replaced

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
use_process_spec both 'release = "3.5.37"' 'members = ["m1"]' 'allow_downtime = true' 'verify = "hash"' 'soak = "0s"' \
  'settings_policy = "rewrite"' 'address = "127.0.0.11"'
# shellcheck disable=SC2016 # an expression of the spec
sed -i 's|peer_url   = "http://127.0.0.1:|peer_url   = "http://${var.address}:|' "$SPEC/cluster.hcl"
run_expect 0 quorate apply -auto-approve
run_expect 0 quorate cert init
cp "$SPEC/cluster.hcl" "$WORK/plain.hcl"
declare_block certificates 'ca_cert = file("ca.pem")' 'ca_key = file("ca-key.pem")' 'tls = "optional"'
cp "$SPEC/cluster.hcl" "$WORK/optional.hcl"
sed -i '/^  rollout {/a rung_soak = "10m"' "$SPEC/cluster.hcl"
in_background apply -auto-approve
wait_for 120 "the first stage has ended" newest_journal_has '"entry":"run-ended"'
kill -KILL "$RUN"
run_ended 137

log "the move to TLS is reverted, and the listener stays"
cp "$WORK/plain.hcl" "$SPEC/cluster.hcl"
run_expect 0 quorate apply -auto-approve
sed -i 's/127.0.0.11/127.0.0.21/' "$SPEC/test.auto.hclvars"
run_expect 1 quorate apply -auto-approve
assert_contains "$ERR" "is not valid for 127.0.0.21"

cp "$WORK/optional.hcl" "$SPEC/cluster.hcl"
run_expect 0 quorate apply -auto-approve
client_url=$(endpoint m1)
curl -fsS --noproxy '*' --cacert "$SPEC/ca.pem" "https://127.0.0.21:${client_url##*:}/version"
