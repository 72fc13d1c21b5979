#!/usr/bin/env bash
# Keeps separate peer and client CAs apart, both intermediates of one root, through creation, renewal, rotation and
# replacement. Then merges them on purpose.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance certificates

use_tls_spec peer-ca 3.5.37
client_ports=$(sed -n '1~2p' <<<"$PORTS") peer_ports=$(sed -n '2~2p' <<<"$PORTS")

# make_ca NAME [ISSUER]: NAME.pem has the CA and its issuer.
make_ca() {
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$1" -days 2000 \
    -addext keyUsage=critical,keyCertSign ${2:+-CA "$SPEC/$2.pem" -CAkey "$SPEC/$2-key.pem"} \
    -keyout "$SPEC/$1-key.pem" -out "$SPEC/$1.pem" 2>/dev/null
  [[ -z ${2-} ]] || cat "$SPEC/$2.pem" >>"$SPEC/$1.pem"
}
# peer_block NAME [LINE...]
peer_block() { printf '%s\n' 'peer {' "ca_cert = file(\"$1.pem\")" "ca_key = file(\"$1-key.pem\")" "${@:2}" '}'; }
# takes HOST:PORT CERTIFICATE KEY
takes() { curl -fsk --http1.1 -m 20 --cert "$2" --key "$3" "https://$1/version" >/dev/null; }
# assert_apart PEER_CA: each port has a certificate from its own CA, and takes only its own kind.
assert_apart() {
  local port app=("$SPEC"/app{,-key}.pem) member=("$SPEC"/members/m1/pki/peer.{crt,key})
  PORTS=$client_ports assert_served_by clients
  PORTS=$peer_ports assert_served_by "$1"
  for port in $client_ports; do
    takes "$port" "${app[@]}" || fail "$port rejects a client"
    assert_fails "$CURL_REJECTED" "$port takes a peer as a client" takes "$port" "${member[@]}"
  done
  for port in $peer_ports; do
    takes "$port" "${member[@]}" || fail "$port rejects a peer"
    assert_fails "$CURL_REJECTED" "$port takes a client as a peer" takes "$port" "${app[@]}"
  done
}
make_ca root
for ca in clients peers new-peers; do make_ca "$ca" root; done
cp "$SPEC"/{root,both}.pem

log "create"
declare_ca clients "$(peer_block peers)"
run_expect 0 quorate cert client app
converge
assert_apart peers

log "each certificate is renewed by its own CA"
before=$(running)
declare_ca clients 'validity = "900d"' 'renew_before = "400d"' "$(peer_block peers)"
run_expect 0 quorate plan -out="$WORK/renew.plan"
QUORATE_LOG=trace run_expect 0 quorate apply "$WORK/renew.plan"
assert_no_key_in "$WORK"/{OUT,ERR,renew.plan} "$SPEC/.quorate/runs"
assert_eq "$(running)" "$before" processes
for port in $PORTS; do served "$port" | openssl x509 -noout -checkend $((850 * 86400)) >/dev/null || fail "$port is not renewed"; done
assert_apart peers

log "merges are refused"
declare_ca clients 'trust = [file("peers.pem")]'
refused_for ca-separation "peer {"
declare_ca clients "$(peer_block peers 'trust = [file("root.pem")]')"
refused_for ca-separation "pose as a member"

log "a peer block with mistakes"
declare_ca clients "$(peer_block peers | sed s/peers-key/root-key/)"
refused_for ca-usable "in the \`peer\` block, ca_key is not the key"
declare_ca clients "$(peer_block new-peers)"
refused_for ca-rotation "add it to \`trust\` in the \`peer\` block"
mv "$SPEC/members/m2/pki/peer-ca.crt" "$WORK/"
ln -s ca.crt "$SPEC/members/m2/pki/peer-ca.crt"
refused_for ca-separation "name the same file"
mv "$WORK/peer-ca.crt" "$SPEC/members/m2/pki/"
declare_ca clients 'update_kubeadm = true' "$(peer_block peers)"
run_expect 1 quorate validate
assert_contains "$ERR" "would undo the \`peer\` block"
declare_ca clients 'update_kubeadm = true'
refused_for certificates-managed "kubeadm has set up none of the members"

log "the peers' CA is rotated alone, through a crash"
write_as rotation app
declare_ca clients "$(peer_block new-peers 'trust = [file("peers.pem")]')"
kill_at outcome stop apply
converge
assert_not_contains "$APPLIED" "clients must trust"
declare_ca clients "$(peer_block new-peers)"
converge
assert_apart new-peers

log "a replaced member gets both CAs"
run_expect 0 quorate apply -auto-approve -replace=m2
assert_apart new-peers
stop_writer rotation

log "recover does not merge them either"
for member in m2 m3; do stop_manually "$member" KILL; done
declare_ca clients
run_expect 1 quorate recover -auto-approve -from=m1
assert_contains "$OUT$ERR" "(ca-separation)"
declare_ca clients "$(peer_block new-peers)"
run_expect 0 quorate recover -auto-approve -from=m1 -accept=quorum-has-data
run_expect 0 quorate plan -detailed-exitcode
assert_apart new-peers

log "a merge that the spec asks for"
declare_ca clients 'allow_ca_merge = true' "$(peer_block new-peers 'trust = [file("root.pem")]')"
converge
for port in $peer_ports; do takes "$port" "$SPEC"/app{,-key}.pem || fail "$port rejects the root's certificates"; done

log "an issuer stays in a file that has it, and a new member gets it too"
declare_ca clients "$(peer_block new-peers)"
run_expect 0 quorate plan -detailed-exitcode
run_expect 0 quorate apply -auto-approve -replace=m3
assert_eq "$(grep -c BEGIN "$SPEC"/members/m3/pki/{,peer-}ca.crt -h | xargs)" "1 2" "the numbers of CAs on m3"
