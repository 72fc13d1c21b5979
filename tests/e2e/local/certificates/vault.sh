#!/usr/bin/env bash
# Follows "Use a company CA" in docs/how-to/certificates.md with a Vault server on loopback: issues certificates,
# renews them, and adds a member.
# suite: full
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support pages certificates maintenance

mkdir "$WORK/bin"
cat >"$WORK/bin/vault" <<WRAPPER
#!/bin/sh
echo "\$*" >>"$WORK/calls"
PATH="$PATH" exec "$TESTS/tools/from-conda" vault "\$@"
WRAPPER
chmod +x "$WORK/bin/vault"
export PATH=$WORK/bin:$PATH
use_tls_spec vault 3.6.18
port=$("$TESTS/tools/free-ports" 1)
export VAULT_ADDR=http://127.0.0.1:$port VAULT_TOKEN=test-token
vault server -dev -dev-no-store-token -dev-root-token-id="$VAULT_TOKEN" -dev-listen-address="127.0.0.1:$port" >"$WORK/vault.log" 2>&1 &
on_exit stop_child $!
wait_for 60 "Vault is ready" grep -q 'Root Token' "$WORK/vault.log"
vault secrets enable -path=etcd -max-lease-ttl=87600h pki >/dev/null
# Vault rejects a request that would outlive the CA, and this one has 200 days left.
vault write etcd/root/generate/internal common_name=company ttl=4800h not_before_duration=2000h key_type=ec >/dev/null

documented() { page_blocks how-to/certificates#use-a-company-ca "$1"; }
(cd "$SPEC" && documented sh | bash -e >/dev/null)
documented hcl | declare_blocks
role() { vault patch etcd/roles/member "$@" >/dev/null; }
signatures() { grep -c etcd/sign/ "$WORK/calls" || true; }
served_all() { for port in $PORTS; do served "$port" | openssl x509 -noout "$@"; done; }

log "a plan signs nothing"
run_expect 0 quorate plan
assert_eq "$(signatures)" 0

log "the documented role signs for the clients that it lists"
run_expect 0 quorate cert client app
page_shows how-to/certificates#use-a-company-ca "quorate cert client app"
openssl x509 -in "$SPEC/app.pem" -noout -checkend $((199 * 86400)) || fail "the certificate ends long before its CA"
run_expect 0 quorate cert client patroni -no-common-name
page_shows how-to/certificates#use-a-company-ca "quorate cert client patroni -no-common-name"
run_expect 1 quorate cert client billing
OUT=$ERR page_shows how-to/certificates#use-a-company-ca "quorate cert client billing" '/^  Why:/,$'
assert_all_shown how-to/certificates#use-a-company-ca

log "one refused certificate leaves all hosts alone"
role allowed_domains=m1,m2
run_expect 1 quorate apply -auto-approve
assert_contains "$ERR" "common name m3 not allowed"
assert_no_file "$SPEC/members/m1"

log "issuing, with most of the lifetime over"
role allowed_domains=m1,m2,m3,m4 not_before_duration=1000h max_ttl=3h
run_expect 0 quorate apply -auto-approve
assert_served_by ca
assert_contains "$(served_all -text)" rsaEncryption

log "a renewal keeps the keys, and lasts until the CA ends"
keys=$(served_all -pubkey) serials=$(served_all -serial)
role not_before_duration=30s max_ttl=8760h client_flag=false
run_expect 1 quorate apply -auto-approve
assert_contains "$ERR" "lacks the usage clientAuth"
assert_eq "$(served_all -serial)" "$serials" "the certificates"
role client_flag=true
converge
served_all -checkend $((199 * 86400)) >"$WORK/expiry" || true
assert_eq "$(grep -c 'will not expire' "$WORK/expiry")" 6 "renewed certificates"
assert_eq "$(served_all -pubkey)" "$keys" "the keys"

log "a new member, whose short lifetime causes no renewal, and both clients"
role max_ttl=72h
mapfile -t ports < <("$TESTS/tools/free-ports" 2)
{
  documented hcl
  printf 'member "m4" {\n address = "127.0.0.1"\n client_url = "https://127.0.0.1:%s"\n peer_url = "https://127.0.0.1:%s"\n}\n' "${ports[@]}"
} | declare_blocks
converge
cp "$SPEC/ca.pem" "$SPEC/both.pem"
ENDPOINTS+=,https://127.0.0.1:${ports[0]}
assert_clients app
assert_clients patroni
