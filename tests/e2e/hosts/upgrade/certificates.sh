#!/usr/bin/env bash
# Certificates that would stop a member from restarting, and labels that are not the etcd member names, are refused
# before anything changes, also when applying a saved plan.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

pki=/etc/etcd/pki
to=3.2.32
unit_started() { on_host "$1" systemctl show -p ActiveEnterTimestampMonotonic --value etcd.service; }
damage() { on_host "$1" "cp -a $pki $pki.kept && cd $pki && $2"; }
repair() { on_host "$1" "rm -r $pki && mv $pki.kept $pki"; }

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
start_lab 3 --tls
lab_etcd 3.1.20 --config flags --user etcd --tls
use_lab_spec certificates adopt
started=$(each_lab_host unit_started)
assert_no_changes 3.1.20

for damaged_file in "peer.crt" "peer.key" "ca.crt"; do
  log "$damaged_file that only root can read"
  damage h2 "chown root:root $damaged_file && chmod 600 $damaged_file"
  refused "$to" certificate-readable h2 "$damaged_file" "the account etcd"
  repair h2
done

log "a directory that only root can enter"
damage h2 "chown root:root . && chmod 700 ."
refused "$to" certificate-readable h2 "the account etcd"
repair h2

log "a certificate for a different key"
damage h3 "cp server.crt peer.crt"
refused "$to" certificate-readable h3 "peer.crt" "does not match its key"
repair h3

log "a peer certificate whose only name does not resolve, so 3.2 would reject h2"
openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$WORK/peer.key" -subj /CN=h2 -out "$WORK/peer.csr" 2>"$WORK/openssl"
openssl x509 -req -in "$WORK/peer.csr" -CA "$LAB_DIR/pki/ca.crt" -CAkey "$LAB_DIR/pki/ca.key" -CAcreateserial -days 2 \
  -extfile <(echo "subjectAltName=DNS:second.etcd.example") -out "$WORK/peer.crt" 2>"$WORK/openssl"
damage h2 true
for file in peer.crt peer.key; do on_host h2 "cat >$pki/$file" <"$WORK/$file"; done
refused "$to" peer-certificates-name-hosts "second.etcd.example" "h1 and h3 resolve none of these names to 10.77.0.12"
log "the peers resolve the name through /etc/hosts"
for host in h1 h3; do on_host "$host" "cp -a /etc/hosts /etc/hosts.kept && echo 10.77.0.12 second.etcd.example >>/etc/hosts"; done
run_expect 2 quorate plan -detailed-exitcode -var release=$to
for host in h1 h3; do on_host "$host" "mv /etc/hosts.kept /etc/hosts"; done
repair h2

log "certificates that changed after the plan was saved"
run_expect 2 quorate plan -detailed-exitcode -var release=$to "-out=$WORK/saved"
damage h1 "cp server.crt peer.crt && cp server.key peer.key"
run_expect 1 quorate apply "$WORK/saved"
assert_contains "$OUT$ERR" "h1: digest of its certificates and keys was sha256"
repair h1

log "a label that is not the etcd member name"
sed -i.kept 's/member "h2"/member "m2"/' "$SPEC"/*.hcl
refused 3.1.20 member-named "labeled m2" "is named h2"
for file in "$SPEC"/*.kept; do mv "$file" "${file%.kept}"; done

assert_eq "$(each_lab_host unit_started)" "$started" "etcd start times"
assert_no_changes 3.1.20

log "a server-only certificate, so quorate connects to h2 with its peer certificate"
openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$WORK/server.key" -subj /CN=h2 -out "$WORK/server.csr" 2>"$WORK/openssl"
openssl x509 -req -in "$WORK/server.csr" -CA "$LAB_DIR/pki/ca.crt" -CAkey "$LAB_DIR/pki/ca.key" -CAcreateserial -days 2 \
  -extfile <(printf '%s\n' "subjectAltName=DNS:h2,IP:10.77.0.12,IP:127.0.0.1" "extendedKeyUsage=serverAuth") \
  -out "$WORK/server.crt" 2>"$WORK/openssl"
for file in server.crt server.key; do on_host h2 "cat >$pki/$file" <"$WORK/$file"; done
on_host h2 systemctl restart etcd.service
assert_no_changes 3.1.20
