#!/usr/bin/env bash
# Renews and rotates on an etcd that reads its certificates only at startup, and upgrades after a renewal.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support certificates

use_tls_spec old 3.1.20
"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
run_expect 0 quorate cert init
run_expect 0 quorate cert init -out=new-ca
declare_ca ca
converge

declare_ca new-ca 'trust = [file("ca.pem")]'
run_expect 0 quorate plan
assert_contains "$OUT" "6 members to restart"
rotate
assert_served_by new-ca

declare_ca new-ca 'trust = [file("ca.pem")]' 'names = ["etcd.example.com"]'
sed -i s/3.1.20/3.2.32/ "$SPEC/test.auto.hclvars"
converge
assert_contains "$APPLIED" "is at 3.2.32"
assert_contains "$(served "${PORTS%%$'\n'*}" | openssl x509 -noout -ext subjectAltName)" DNS:etcd.example.com
