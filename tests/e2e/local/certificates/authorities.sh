#!/usr/bin/env bash
# Accepts the usual key formats, and refuses a CA that cannot issue certificates.
# suite: default
. "$(dirname "$0")/../../../prelude.sh"
use_support certificates

use_tls_spec authorities 3.5.37
cd "$SPEC"
openssl genrsa -traditional -out pkcs1-key.pem 2048
openssl pkey -in pkcs1-key.pem -out rsa8-key.pem
openssl ecparam -genkey -name secp384r1 -out sec1-key.pem
openssl pkey -in sec1-key.pem -out ec8-key.pem
for ca in pkcs1 rsa8 sec1 ec8; do
  openssl req -x509 -key "$ca-key.pem" -subj "/DC=com/DC=example/CN=$ca" -days 30 -out "$ca.pem"
  declare_ca "$ca"
  run_expect 0 quorate cert client "of-$ca"
  openssl verify -CAfile "$ca.pem" -purpose sslclient "of-$ca.pem"
done

declare_ca of-ec8
refused_for ca-usable "is not a CA certificate"
cp sec1-key.pem rsa8-key.pem
declare_ca rsa8
refused_for ca-usable "is not the key of ca_cert"
openssl x509 -in ec8.pem -key ec8-key.pem -days -1 -out sec1.pem
declare_ca sec1
refused_for ca-usable "is only valid from"
assert_no_output processes running
