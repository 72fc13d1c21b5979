#!/usr/bin/env bash
# Logs in to Azurite over HTTPS in each way. The services that issue tokens, and `az`, are stand-ins.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support store

# The lock takes every kind of request: reads, conditional writes, a listing and a deletion.
can_lock() {
  run_expect 0 quorate backup prune
  assert_not_printed probes/ blob_keys quorate
}
is_refused() {
  QUORATE_LOG=debug run_expect 1 quorate backup prune
  assert_contains "$(tr -s ' \n' ' ' <<<"$ERR")" "$1"
  assert_not_contains "$OUT$ERR" sig=
  assert_not_contains "$OUT$ERR" hush
}
expect_login() { printf %s "$1" >"$WORK/expected"; }
encode() { basenc --base64url -w 0 | tr -d =; }

openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=store -addext subjectAltName=IP:127.0.0.1 \
  -keyout "$WORK/key.pem" -out "$WORK/cert.pem" 2>/dev/null
cat "$WORK/cert.pem" "$WORK/key.pem" >"$WORK/both.pem"
"$TESTS/fixtures/release-dir" "$RELEASES" 3.2.32
export CURL_CA_BUNDLE=$WORK/cert.pem REQUESTS_CA_BUNDLE=$WORK/cert.pem
start_azurite https --oauth basic --cert "$WORK/cert.pem" --key "$WORK/key.pem"
use_process_spec logins 'release = "3.2.32"' 'members = ["m1"]' 'verify = "hash"'
use_azure_state "endpoint = \"$BLOB_ENDPOINT\"" 'resource_group_name = "unused"'
run_expect 0 quorate apply -auto-approve
REQUESTS_CA_BUNDLE='' is_refused "set REQUESTS_CA_BUNDLE"
unset AZURE_STORAGE_CONNECTION_STRING
is_refused "no credentials"

log "keys and SAS tokens"
AZURE_STORAGE_KEY=$BLOB_KEY can_lock
ARM_ACCESS_KEY='hush!' is_refused "the account key is malformed"
AZURE_STORAGE_SAS_TOKEN="?$BLOB_SAS" can_lock
AZURE_STORAGE_CONNECTION_STRING="BlobEndpoint=$BLOB_ENDPOINT/;SharedAccessSignature=$BLOB_SAS" can_lock
ARM_SAS_TOKEN=$(sas_token rl) is_refused "denied access"

log "a listing of many pages"
for _ in 1 2 3; do ARM_SAS_TOKEN=$BLOB_SAS run_expect 0 quorate backup; done
ARM_SAS_TOKEN="$BLOB_SAS&maxresults=2" run_expect 0 quorate backup list -json
assert_eq "$(json "$WORK/OUT" '.backups | length')" 3 "backups"
assert_contains "$(cat "$WORK/azurite/log")" marker=

log "an archived backup is not damaged"
snapshot=quorate/$(blob_keys quorate | grep snapshot.db | tail -n 1)
blob "$snapshot?comp=tier" -X PUT -d '' -H 'x-ms-access-tier: Archive'
ARM_SAS_TOKEN=$BLOB_SAS run_expect 1 quorate backup verify all
assert_contains "$ERR" "online tier"
blob "$snapshot?comp=tier" -X PUT -d '' -H 'x-ms-access-tier: Hot'
ARM_SAS_TOKEN=$BLOB_SAS run_expect 0 quorate backup verify all

log "a URL below the state is looked up there, although the backups have moved to another account"
set_backup 'to = "az://quorate/vault"' 'storage_account_name = "second"' "endpoint = \"${BLOB_ENDPOINT%/*}/second\""
ARM_SAS_TOKEN=$BLOB_SAS run_expect 0 quorate backup verify "az://${snapshot%/*}"
set_backup 'to = "az://quorate/vault?sv=1&sig=hush-hush"'
run_expect 1 quorate validate
assert_not_contains "$OUT$ERR" hush
set_backup

log "identities"
claims=$(jq -nc 'now | floor | {aud: "https://storage.azure.com", iss: "https://sts.windows.net/t/", iat: ., nbf: ., exp: (. + 3600)}')
printf %s "$(encode <<<'{"alg":"RS256","typ":"JWT"}').$(encode <<<"$claims").eA" >"$WORK/token"
serve token-service "$WORK" "$WORK/both.pem"
export AZURE_AUTHORITY_HOST=https://127.0.0.1:$PORT/ AZURE_CLIENT_ID=app AZURE_TENANT_ID=tenant
expect_login client_secret=right
AZURE_CLIENT_SECRET=right can_lock
AZURE_CLIENT_SECRET=hush is_refused "the service principal gave no token"
printf projected >"$WORK/federated"
expect_login client_assertion=projected
AZURE_FEDERATED_TOKEN_FILE=$WORK/federated can_lock
expect_login /msi
ARM_MSI_ENDPOINT=https://127.0.0.1:$PORT/msi can_lock
mkdir "$WORK/bin"
jq -R '{accessToken: ., tokenType: "Bearer", expiresOn: "2099-01-01 00:00:00.000000"}' "$WORK/token" >"$WORK/az.json"
printf '#!/bin/sh\ncat "%s"\n' "$WORK/az.json" >"$WORK/bin/az"
chmod +x "$WORK/bin/az"
PATH=$WORK/bin:$PATH ARM_USE_CLI=true can_lock

log "mistakes in the spec"
sed -i 's/"quorate"/"missing"/' "$SPEC/state.hcl"
AZURE_STORAGE_KEY=$BLOB_KEY is_refused "the container does not exist"
use_azure_state "endpoint = \"$BLOB_ENDPOINT\"" 'access_key = "hush"'
is_refused "Set ARM_ACCESS_KEY instead"
