#!/usr/bin/env bash
# Gives the peers of a running cluster their own CA, by the steps in the docs.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance certificates

use_tls_spec split 3.5.37
run_expect 0 quorate cert init
run_expect 0 quorate cert init -out=peer-ca
cp "$SPEC"/{ca,both}.pem
peer=('peer {' 'ca_cert = file("peer-ca.pem")' 'ca_key = file("peer-ca-key.pem")')
declare_ca ca
run_expect 0 quorate cert client app
converge
write_as split app

declare_ca ca "${peer[@]}" 'trust = [file("ca.pem")]' '}'
refused_for ca-separation "copy the file there first"

log "the peers get their own file"
for dir in "$SPEC"/members/*/pki; do cp "$dir"/{,peer-}ca.crt; done
set_variable settings '{ peer-trusted-ca-file = "pki/peer-ca.crt" }'
set_variable settings_policy '"rewrite"'
declare_ca ca
converge

log "and then their own CA"
declare_ca ca "${peer[@]}" 'trust = [file("ca.pem")]' '}'
converge
declare_ca ca "${peer[@]}" '}'
converge
stop_writer split
PORTS=$(sed -n '2~2p' <<<"$PORTS") assert_served_by peer-ca
assert_clients app
for dir in "$SPEC"/members/*/pki; do
  cmp "$dir/peer-ca.crt" "$SPEC/peer-ca.pem"
  cmp "$dir/ca.crt" "$SPEC/ca.pem"
done
