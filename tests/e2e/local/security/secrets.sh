#!/usr/bin/env bash
# Checks that no secret leaks: a client key that the spec reads from a file, a sensitive variable, or a token in the
# environment. They must not appear in any plan file, journal, state, backup, log (at trace level), error or process
# list. Processes that quorate starts do not inherit its environment.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"

TOKEN=tok-4d9f1c7e2b8a6035
VALUE=sensitive-value-77e1c0
export QUORATE_LOG=trace SOME_TOKEN=$TOKEN QUORATE_VAR_password=$VALUE

# A cluster with TLS, whose client certificate and key are read on the controller.
use_tls_spec() {
  "$TESTS/tools/pki" "$WORK/pki" m:127.0.0.1
  use_process_spec tls \
    "settings = { trusted-ca-file = \"$WORK/pki/ca.crt\", cert-file = \"$WORK/pki/m/server.crt\", key-file = \"$WORK/pki/m/server.key\", client-cert-auth = \"true\" }"
  sed -i 's|client_url = "http:|client_url = "https:|' "$SPEC/cluster.hcl"
  sed -i "s|^  connection \"local\" {}|&\n\n  client {\n    ca   = file(\"$WORK/pki/ca.crt\")\n    cert = file(\"$WORK/pki/client.crt\")\n    key  = file(\"$WORK/pki/client.key\")\n  }|" \
    "$SPEC/cluster.hcl"
  cat >"$SPEC/secret.hcl" <<'SPEC'
variable "password" {
  type      = string
  sensitive = true
  validation {
    condition     = length(var.password) > 3
    error_message = "The password is too short."
  }
}
SPEC
}

# secret_free PATH...: checks that none of the planted secrets is in these files and directories.
secret_free() { assert_no_match "leaked secrets" -roaF -f "$WORK/secrets" "$@"; }

# record NAME STATUS CMD...: runs CMD and saves all its output.
record() {
  local name=$1 status=$2
  shift 2
  run_expect "$status" "$@"
  cat "$WORK/OUT" "$WORK/ERR" >"$WORK/output/$name"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
mkdir "$WORK/output"
use_tls_spec
sed '/-----/d' "$WORK/pki/client.key" >"$WORK/secrets"
printf '%s\n' "$TOKEN" "$VALUE" >>"$WORK/secrets"
# Check that the search can find a secret.
grep -qaF -f "$WORK/secrets" "$WORK/pki/client.key" || fail "the search does not find the secret"

# These values are not declared sensitive, but their use makes them secrets.
PLAIN=plainly-given-5c1e
QUERY=signature-of-a-mirror-90ab
printf '%s\n' "$PLAIN" "$QUERY" >>"$WORK/secrets"
use_undeclared_secrets() {
  use_process_spec undeclared 'soak = "0s"' 'verify = "hash"' 'hold_before = "no-return"'
  sed -i -e 's|^  connection "local" {}|&\n\n  client {\n    user     = "root"\n    password = var.pw\n  }|' \
    -e "s|\.tar\.gz\"|.tar.gz?token=$QUERY\"|" "$SPEC/cluster.hcl"
  grep -q "token=$QUERY" "$SPEC/cluster.hcl" || fail "the token was not added to the spec"
  echo 'variable "pw" {}' >"$SPEC/secret.hcl"
}

watch_processes "$WORK/output/processes" &
on_exit stop_child $!
on_exit touch "$WORK/enough"
log "create, plan, apply a saved plan, and inspect everything"
record create 0 quorate apply -auto-approve -var release=3.1.20
record plan 0 quorate plan "-out=$WORK/output/saved" -var release=3.2.32
record show 0 "$QUORATE" show -json "$WORK/output/saved"
record apply 0 quorate apply "$WORK/output/saved" -var release=3.2.32
assert_contains "$(cat "$WORK/output/apply")" "Done in"
record json 0 quorate plan -json -var release=3.2.32
record backup 0 quorate backup -json -var release=3.2.32
run=$(basename "$(dirname "$(journal)")")
record runs 0 quorate runs show "$run" -json -var release=3.2.32
record clean 0 quorate clean -dry-run -var release=3.2.32
grep -q TRACE "$WORK/output/"* || grep -q DEBUG "$WORK/output/"* || echo "note: nothing was logged"

log "errors"
record short 1 env QUORATE_VAR_password= "$QUORATE" -chdir="$SPEC" plan -var release=3.2.32
record wrong_type 1 quorate plan -var release=3.2.32 -var "soak=$VALUE x" -var "password=$VALUE"
# `soak` is not a sensitive variable, so the error may quote its value. Remove it with a shell builtin, because another
# program would have it on its command line.
wrong_type=$(<"$WORK/output/wrong_type")
printf '%s\n' "${wrong_type//"$VALUE x"/}" >"$WORK/output/wrong_type"
record no_name 1 quorate plan -var release=3.2.32 -var "$TOKEN"
cp "$WORK/pki/client.key" "$WORK/broken.key"
sed -i '2s/^..../XXXX/' "$WORK/broken.key"
sed -i "s|pki/client.key|broken.key|" "$SPEC/cluster.hcl"
record broken_key 1 quorate plan -var release=3.2.32
first=$SPEC

log "a password that is not declared sensitive, and a token in a URL"
use_undeclared_secrets
record undeclared_create 0 quorate apply -auto-approve -var release=3.1.20 -var "pw=$PLAIN"
record undeclared_plan 0 quorate plan "-out=$WORK/output/undeclared" -var release=3.2.32 -var "pw=$PLAIN"
record undeclared_json 0 quorate plan -json -var release=3.2.32 -var "pw=$PLAIN"
record undeclared_apply 0 quorate apply "$WORK/output/undeclared" -var release=3.2.32 -var "pw=$PLAIN"
assert_contains "$(cat "$WORK/output/undeclared_apply")" "-var pw as before"

log "secrets in a member's environment, which etcd logs"
run_expect 0 quorate rollback -auto-approve -var release=3.1.20 -var "pw=$PLAIN"
stop_manually m1
printf '%s\n' "ETCD_ROOT_PASSWORD=$TOKEN" "ETCD_DISCOVERY_PROXY=http://me:$VALUE@proxy" >>"$SPEC/members/m1/env"
record with_secrets 0 quorate apply -auto-approve -var release=3.1.20 -var "pw=$PLAIN"
grep -qaF -f "$WORK/secrets" "/proc/$(pid_of m1)/environ" || fail "m1 did not get its variables"
stop_manually m1
echo --listen-peer-urls=http://192.0.2.1:1 >>"$SPEC/members/m1/args"
record failed_start 1 quorate apply -auto-approve -var release=3.1.20 -var "pw=$PLAIN"
grep -qF 'ETCD_ROOT_PASSWORD=(hidden)' "$(journal)" || fail "the journal does not contain the redacted log line"
rm "$SPEC"/members/m1/{env,log}
touch "$WORK/enough"

processes_watched "$WORK/output/processes"
# Exclude the command lines where the test itself passes secrets: its -var arguments to quorate, and its edits of the
# spec.
grep -vF -e "-var $TOKEN" -e "password=$VALUE" -e "-var pw=$PLAIN" -e "|.tar.gz?token=$QUERY" -e "grep -q token=$QUERY" \
  "$WORK/output/processes" >"$WORK/processes"
mv "$WORK/processes" "$WORK/output/processes"
secret_free "$WORK/output" "$SPEC/.quorate" "$SPEC/members" "$first/.quorate" "$first/members"
for pid in $(running | cut -d' ' -f1); do
  assert_no_match "a secret is in process $pid" -aF -f "$WORK/secrets" "/proc/$pid/environ" "/proc/$pid/cmdline"
done
assert_no_output "files that others can read" find "$SPEC/.quorate" "$WORK/output/saved" -perm /077
