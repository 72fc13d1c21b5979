#!/usr/bin/env bash
# Creates a cluster with issued certificates, renews them, and rotates the CA through a crash and a pause.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support pages maintenance certificates

use_tls_spec basic 3.5.37
# The page shows the default.
sed -i '/^verify = /d' "$SPEC/test.auto.hclvars"
run_expect 0 quorate cert init
assert_eq "$(stat -c %a "$SPEC/ca-key.pem")" 600 "the key's mode"
run_expect 1 quorate cert init
assert_contains "$ERR" "File exists"
run_expect 0 quorate cert init -out=new-ca
cat "$SPEC"/{ca,new-ca}.pem >"$SPEC/both.pem"

log "create"
declare_ca ca
run_expect 0 quorate cert client app
QUORATE_LOG=trace run_expect 0 quorate apply -auto-approve
assert_no_key_in "$WORK"/{OUT,ERR}
assert_served_by ca
write_as first app

log "only signing needs the CA's key"
mv "$SPEC/ca-key.pem" "$WORK/"
run_expect 0 quorate validate
assert_contains "$OUT" "ca-key.pem"
for command in status backup drift "plan -detailed-exitcode"; do
  read -ra words <<<"$command"
  run_expect 0 quorate "${words[@]}"
done
run_expect 1 quorate cert client other
assert_contains "$OUT$ERR" "ca-key.pem cannot be read"

log "renewal restarts nothing, and can be planned without the key"
before=$(running)
chmod 440 "$SPEC/members/m1/pki/server.crt"
declare_ca ca 'validity = "900d"' 'renew_before = "400d"' 'names = ["etcd.example.com"]'
run_expect 0 briefly plan
page_shows how-to/certificates#renew "quorate plan" "$HOW_TO_APPLY"
run_expect 0 quorate plan -out="$WORK/renew.plan"
assert_contains "$OUT" "lacks etcd.example.com"
refused_for ca-usable "ca-key.pem cannot be read"
mv "$WORK/ca-key.pem" "$SPEC/"
run_expect 0 quorate apply "$WORK/renew.plan"
assert_eq "$(running)" "$before" processes
assert_contains "$(served "${PORTS%%$'\n'*}" | openssl x509 -noout -subject -ext subjectAltName | tr -d ' ')" DNS:etcd.example.com
assert_eq "$(stat -c %a "$SPEC/members/m1/pki/server.crt")" 440 "the certificate's mode"
assert_file "$SPEC"/members/m1/pki/server.crt.quorate-*

log "a CA that is in use cannot be dropped"
declare_ca new-ca
refused_for ca-rotation "add it to \`trust\`"

log "rotation"
declare_ca new-ca 'trust = [file("ca.pem")]'
run_expect 0 quorate cert client app -out=new-app
run_expect 0 briefly plan
page_shows how-to/certificates#rotate-the-ca "quorate plan" "$HOW_TO_APPLY" "$UNMARKED_STEPS"
kill_at outcome stop apply
run_expect 0 quorate apply -auto-approve
assert_contains "$OUT" "clients must trust the new CA"
assert_contains "$OUT" "Paused after"
assert_served_by ca
assert_clients new-app
undecided ca-new-to-clients quorate apply -auto-approve
assert_served_by ca
before=$(running)
accept ca-new-to-clients
converge
assert_eq "$(running)" "$before" processes
assert_served_by new-ca
assert_clients app
stop_writer first
assert_no_key_in "$SPEC/.quorate/runs" "$WORK/renew.plan"
declare_ca new-ca
undecided ca-withdrawn quorate apply -auto-approve
assert_clients app

log "the last pass, interrupted before its first restart"
write_as second new-app
accept ca-new-to-clients ca-withdrawn
kill_at outcome certificates apply
converge
assert_contains "$APPLIED" "3 members to restart"
assert_clients new-app app

log "a replaced member gets a new key"
before=$(cat "$SPEC/members/m2/pki/peer.key")
run_expect 0 quorate apply -auto-approve -replace=m2
assert_ne "$(cat "$SPEC/members/m2/pki/peer.key")" "$before" "m2 has its old key"
assert_served_by new-ca
stop_writer second
