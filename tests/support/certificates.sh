# shellcheck shell=bash
# Helpers for the tests of the certificates block. Source it after tests/support/lib.sh. CAs are NAME.pem and NAME-key.pem
# in $SPEC.

# use_tls_spec NAME VERSION: a spec of plain processes with https URLs. Sets $ENDPOINTS and $PORTS.
use_tls_spec() {
  "$TESTS/fixtures/release-dir" "$RELEASES" "$2"
  use_process_spec "$1" "release = \"$2\"" 'soak = "0s"' 'verify = "hash"'
  sed -i 's|"http://|"https://|' "$SPEC"/*.hcl
  ENDPOINTS=$(endpoints | sed s/http:/https:/g)
  PORTS=$(grep '^ports' "$SPEC/test.auto.hclvars" | grep -oE '[0-9]{4,}' | sed 's/^/127.0.0.1:/')
}

# declare_ca NAME [LINE...]: replaces the certificates block. A NAME that starts with / is a path on the hosts, without
# .crt and .key. With $UPDATE_KUBEADM, the block sets that attribute.
declare_ca() {
  local file lines=("ca_cert = file(\"$1.pem\")" "ca_key = file(\"$1-key.pem\")")
  [[ $1 != /* ]] || lines=("ca_cert = \"$1.crt\"" "ca_key = \"$1.key\"")
  [[ -z ${UPDATE_KUBEADM-} ]] || lines+=('update_kubeadm = true')
  file=$(grep -l '^cluster ' "$SPEC"/*.hcl)
  sed -i '/^  certificates {$/,/^  }$/d' "$file"
  { sed '$d' "$file" && printf '%s\n' '  certificates {' "${lines[@]}" "${@:2}" '  }' '}'; } >"$WORK/spec.part"
  cat "$WORK/spec.part" >"$file"
}

# converge: applies, and checks that nothing is left to do. The output is in $APPLIED.
# shellcheck disable=SC2034 # for the caller
converge() {
  run_expect 0 quorate apply -auto-approve
  APPLIED=$OUT
  note_done
  run_expect 0 quorate plan -detailed-exitcode
}

# rotate: applies up to the pause before the members present a new CA, and then past it. It leaves the decisions of a rotation accepted.
rotate() {
  accept ca-new-to-clients ca-withdrawn
  run_expect 0 quorate apply -auto-approve
  assert_contains "$OUT" "Paused after"
  converge
}

# refused_for RULE TEXT
refused_for() {
  run_expect 1 quorate apply -auto-approve
  assert_contains "$OUT$ERR" "($1)"
  assert_contains "$OUT$ERR" "$2"
}

# served HOST:PORT: prints the certificate that is presented there.
served() { { "${IN_NET[@]}" openssl s_client -connect "$1" </dev/null 2>/dev/null || true; } | openssl x509; }

# assert_served_by CA: checks the certificates on all $PORTS.
assert_served_by() {
  local port
  for port in $PORTS; do
    served "$port" | openssl verify -x509_strict -CAfile "$SPEC/$1.pem" >/dev/null || fail "$port has no valid certificate from $1"
  done
}

# accepts URL CLIENT: succeeds if the member accepts CLIENT.pem. Servers are verified with $SPEC/both.pem.
accepts() { health_as "$@" 2>/dev/null | grep -q true; }
health_as() {
  "${IN_NET[@]}" curl -fsS -m 20 --cacert "$SPEC/both.pem" --cert "$SPEC/$2.pem" --key "$SPEC/$2-key.pem" "$1/health"
}
# assert_clients ACCEPTED [REJECTED]: checks every member in $ENDPOINTS.
assert_clients() {
  local url
  for url in ${ENDPOINTS//,/ }; do
    accepts "$url" "$1" || fail "$url rejects $1"
    [[ -z ${2-} ]] || assert_fails "$CURL_REJECTED" "$url accepts $2" health_as "$url" "$2"
  done
}

# write_as NAME CLIENT: starts the writer.
write_as() { start_writer "$1" "$ENDPOINTS" --ca "$SPEC/both.pem" --cert "$SPEC/$2.pem" --key "$SPEC/$2-key.pem"; }

# assert_no_key_in PATH...: no line of any key in $SPEC, and no other private key.
assert_no_key_in() {
  local lines
  lines=$(grep -hE '^[A-Za-z0-9+/]{64}$' "$SPEC"/*-key.pem) || fail "$SPEC has no keys"
  assert_no_match "a key was stored" -rlF -f - "$@" <<<"$lines"
  assert_no_match "a key was stored" -rlI 'BEGIN .*PRIVATE KEY' "$@"
}

# rotate_on_lab_hosts: renews the certificates of the cluster in $SPEC with the CA `old` ($OLD_CA names
# it in the spec), and then rotates to a new one, all under the writer.
rotate_on_lab_hosts() {
  local before
  PORTS=$(echo 10.77.0.1{1,2,3}:{2379,2380})
  run_expect 0 quorate cert init -out=new
  cat "$SPEC"/{old,new}.pem >"$SPEC/both.pem"
  declare_ca "$OLD_CA"
  run_expect 0 quorate cert client old-app
  write_as first old-app

  log "renewal restarts nothing, and keeps names, subjects, owners and modes"
  before=$(each_lab_host identity)
  declare_ca "$OLD_CA" 'validity = "900d"' 'renew_before = "800d"'
  converge
  assert_contains "$APPLIED" "3 members to get new certificates"
  assert_eq "$(each_lab_host identity)" "$before" "processes and certificates"
  served 10.77.0.12:2380 | openssl x509 -noout -checkend $((850 * 86400)) || fail "the old certificate is served"

  log "rotation"
  declare_ca new 'trust = [file("old.pem")]'
  run_expect 0 quorate cert client new-app
  accept ca-new-to-clients ca-withdrawn
  run_expect 0 quorate apply -auto-approve
  assert_contains "$OUT" "Paused after"
  assert_one_at_a_time first
  converge
  assert_served_by new
  stop_writer first

  log "the old CA is removed"
  write_as second new-app
  declare_ca new
  converge
  stop_writer second
  assert_one_at_a_time second
  assert_clients new-app old-app
  assert_no_key_in "$SPEC/.quorate/runs"
  [[ -n ${UPDATE_KUBEADM-} ]] || assert_fails 1 "the CA key is on a host" on_host h1 "grep -RlF -e '$(sed -n 2p "$SPEC/new-key.pem")' $PKI"
}

# identity HOST: prints what a renewal must not change.
identity() {
  on_host "$1" "pgrep -x etcd; stat -c '%n %U %G %a' $PKI/server.crt $PKI/peer.crt; sha256sum $PKI/*.key"
  on_host "$1" cat "$PKI/server.crt" | openssl x509 -noout -subject -ext subjectAltName,extendedKeyUsage | sort
}

# Checks that the newest run stopped three members, and started each before it stopped the next.
assert_one_at_a_time() {
  local operations
  operations=$(jq -r 'select(.entry == "outcome") | .effect.operation.type | select(. == "stop" or . == "start")' "$(journal)" | xargs)
  assert_eq "$operations" "stop start stop start stop start" "operations under the writer $1"
}
