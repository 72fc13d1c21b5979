# shellcheck shell=bash
# Helpers for tests with Azure Blob Storage: Azurite on loopback, with a dummy key. Source it after tests/support/s3.sh.

BLOB_KEY=$(printf dummy-secret | base64)

# start_azurite [SCHEME OPTION...]: starts the account "testing" with the container "quorate", and stops it at exit. Sets
# BLOB_ENDPOINT, and replaces all Azure variables, so that no command can reach another store or a metadata service.
# shellcheck disable=SC2120 # the arguments are optional
start_azurite() {
  local name azurite
  for name in "${!AZURE_@}" "${!ARM_@}" "${!IDENTITY_@}"; do unset "$name"; done
  azurite=$("$TESTS/fixtures/azurite")
  BLOB_PORT=$("$TESTS/tools/free-ports" 1)
  BLOB_ENDPOINT=${1:-http}://127.0.0.1:$BLOB_PORT/testing
  BLOB_SAS=$(sas_token rwdlc)
  export AZURE_STORAGE_CONNECTION_STRING="AccountName=testing;AccountKey=$BLOB_KEY;BlobEndpoint=$BLOB_ENDPOINT" ARM_USE_CLI=false
  mkdir -p "$WORK/azurite"
  AZURITE_ACCOUNTS=testing:$BLOB_KEY "$azurite" --disableTelemetry --blobHost 127.0.0.1 --blobPort "$BLOB_PORT" \
    --location "$WORK/azurite" "${@:2}" >"$WORK/azurite/log" 2>&1 </dev/null &
  on_exit kill_quietly $!
  wait_for 90 "Azurite creates a container" blob 'quorate?restype=container' -X PUT -d ''
}

kill_quietly() {
  kill -9 "$1" 2>/dev/null || true
  wait "$1" 2>/dev/null || true
}

# sas_token PERMISSIONS: prints a token for the whole account.
sas_token() {
  local expiry=2099-01-01T00:00:00Z version=2019-12-12 signature
  signature=$(printf '%s\n' testing "$1" b sco '' "$expiry" '' '' "$version" | openssl dgst -sha256 -hmac dummy-secret -binary | base64)
  echo "sv=$version&ss=b&srt=sco&sp=$1&se=$expiry&sig=$(jq -Rr @uri <<<"$signature")"
}

# blob CONTAINER[/KEY][?QUERY] [CURL OPTION...]: sends a request.
blob() {
  local separator='?'
  [[ $1 != *\?* ]] || separator='&'
  curl -fsS -m 30 --noproxy '*' -H 'x-ms-blob-type: BlockBlob' -H 'Content-Type: application/octet-stream' "${@:2}" \
    "$BLOB_ENDPOINT/$1$separator$BLOB_SAS"
}
blob_keys() { blob "$1?restype=container&comp=list" | { grep -oP '(?<=<Name>)[^<]*' || true; } | sort; }

# use_azure_state [LINE...]: keeps the state of $SPEC under az://quorate/team, with LINEs as further attributes.
use_azure_state() {
  printf '%s\n' 'quorate {' 'state "azurerm" {' 'storage_account_name = "testing"' 'container_name = "quorate"' 'key = "team"' \
    "$@" '}' '}' >"$SPEC/state.hcl"
  allow_plain_backups
}
