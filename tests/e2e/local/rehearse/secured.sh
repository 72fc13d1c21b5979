#!/usr/bin/env bash
# Rehearses 3.4 to 3.6 on a cluster with mutual TLS, authentication, and an option that 3.6 renames.
# suite: nightly
# needs: namespaces
. "$(dirname "$0")/../../../prelude.sh"
use_support rehearse

"$TESTS/fixtures/release-dir" "$RELEASES" 3.4.23 3.5.37 3.6.18
"$TESTS/tools/pki" "$WORK/pki" all:127.0.0.1
pki=$WORK/pki
use_process_spec secured 'release = "3.4.23"' 'soak = "0s"' 'settings_policy = "rewrite"' "settings = {
  cert-file = \"$pki/all/server.crt\", key-file = \"$pki/all/server.key\", trusted-ca-file = \"$pki/ca.crt\"
  peer-cert-file = \"$pki/all/peer.crt\", peer-key-file = \"$pki/all/peer.key\", peer-trusted-ca-file = \"$pki/ca.crt\"
  client-cert-auth = true, peer-client-cert-auth = true, experimental-compaction-batch-limit = 500, log-outputs = \"stderr\"
}"
sed -i 's|"http://|"https://|; s|^  rollout {|  client {\n user = "root"\n password = "hush-hush"\n }\n&\n users = "frozen"|' "$SPEC"/*.hcl
run_expect 0 quorate apply -auto-approve
live() {
  "$("$TESTS/fixtures/get" 3.4.23)/etcdctl" --endpoints "$(endpoint m1 | sed s/http/https/)" --command-timeout 30s \
    --cacert "$pki/ca.crt" --cert "$pki/all/peer.crt" --key "$pki/all/peer.key" "$@" >/dev/null
}
live put greeting live
live user add root:hush-hush
live user grant-role root root
live auth enable
before=$(running)

write_check <<'CHECK'
export ETCDCTL_COMMAND_TIMEOUT=30s ETCDCTL_DIAL_TIMEOUT=30s
test "$(etcdctl get greeting --print-value-only)" = live
if ETCDCTL_USER=root:wrong etcdctl get greeting; then exit 1; fi
if curl -fsS --cacert "$ETCDCTL_CACERT" "${ETCDCTL_ENDPOINTS%%,*}/version"; then exit 1; fi
echo "logged in as $ETCDCTL_USER"
CHECK
run_expect 0 quorate rehearse -json -var release=3.6.18 -check=./smoke-test
assert_phases restore check-before apply check-mixed apply apply check-mixed apply check-after
assert_eq "$(result '[.phases[-1].versions[]] | join(" ")')" "3.6.18 3.6.18 3.6.18"
assert_eq "$(result '.omitted_options | join(" ")')" log-outputs
assert_contains "$OUT" "logged in as root:"
assert_no_match "the password is shown" -l hush-hush "$WORK"/{OUT,ERR} "$(result .report)"
assert_no_clone
assert_eq "$(running)" "$before" "live processes"
