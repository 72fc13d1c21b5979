#!/usr/bin/env bash
# Repairs expired certificates, and an expired CA, after the members have lost contact.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance certificates

use_tls_spec expired 3.5.37
run_expect 0 quorate cert init
declare_ca ca
run_expect 0 quorate cert client app
converge
cp "$SPEC"/{ca,both}.pem
as_app() {
  lab_etcdctl --command-timeout 30s --dial-timeout 30s \
    --cacert "$SPEC/both.pem" --cert "$SPEC/app.pem" --key "$SPEC/app-key.pem" "$@"
}
as_app put kept value

# Gives all members expired certificates, and restarts two of them so that they cannot reconnect.
expire() {
  local file member
  for file in "$SPEC"/members/*/pki/{server,peer}.crt; do
    openssl x509 -in "$file" -x509toreq -key "${file%.crt}.key" -copy_extensions copy |
      openssl x509 -req -CA "$SPEC/ca.pem" -CAkey "$SPEC/ca-key.pem" -copy_extensions copy -days -1 -out "$WORK/expired.crt"
    cat "$WORK/expired.crt" >"$file"
  done
  for member in m1 m2; do stop_manually "$member" KILL; done
  start_manually m1
  assert_fails 60 "the cluster still works" health_as "${ENDPOINTS##*,}" app
}

log "expired certificates need no restart"
expire
before=$(pid_of m3)
converge
assert_contains "$APPLIED" certificates-expired
assert_eq "$(pid_of m3)" "$before" "the process of m3"
assert_served_by ca
assert_eq "$(as_app get kept --print-value-only)" value "the key"

log "with a new CA, all members are stopped"
expire
run_expect 0 quorate cert init -out=new-ca
declare_ca new-ca 'trust = [file("ca.pem")]'
refused_for certificates-expired allow_downtime
set_variable allow_downtime true
kill_at outcome certificates apply
converge
assert_served_by new-ca
cp "$SPEC"/{new-ca,both}.pem
assert_eq "$(as_app get kept --print-value-only)" value "the key"
