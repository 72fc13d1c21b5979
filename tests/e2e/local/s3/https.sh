#!/usr/bin/env bash
# Tests a store behind HTTPS with several kinds of AWS_CA_BUNDLE, and web identity with a mock of STS.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support s3

KEY=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes)
# self_signed NAME OPTION...: writes NAME.crt, and NAME.pem with its key too. OpenSSL marks it as a CA.
self_signed() {
  openssl req -x509 "${KEY[@]}" -keyout "$1.key" -out "$1.crt" "${@:2}" 2>/dev/null
  cat "$1.crt" "$1.key" >"$1.pem"
}
# signed NAME OPTION...: the same for 127.0.0.1, with options of `openssl x509`.
signed() {
  openssl req "${KEY[@]}" -keyout "$1.key" -subj /CN=127.0.0.1 2>/dev/null | openssl x509 -req -out "$1.crt" "${@:2}" 2>/dev/null
  cat "$1.crt" "$1.key" >"$1.pem"
}
use_relay() {
  start_relay "$@"
  S3_ENDPOINT=$RELAY use_s3_state
}
curl_with() { curl -sS --noproxy '*' --cacert "$1" -o /dev/null "$RELAY"; }
# accepted BUNDLE and rejected BUNDLE TEXT also check that curl agrees.
accepted() {
  run_expect 0 curl_with "$1"
  AWS_CA_BUNDLE=$WORK/$1 run_expect 0 quorate runs
}
rejected() {
  assert_fails '60|77' "curl accepts $1" curl_with "$1"
  local started=$SECONDS
  AWS_CA_BUNDLE=$WORK/$1 run_expect 1 quorate runs
  assert_contains "$ERR" "$2"
  assert_contains "$ERR" AWS_CA_BUNDLE
  assert_at_most $((SECONDS - started)) 8 "seconds until $1 was rejected"
}

start_s3
use_process_spec https 'release = "3.5.37"'
cd "$WORK"
self_signed ca -subj /CN=ca
self_signed own -subj /CN=store -addext subjectAltName=IP:127.0.0.1
self_signed misnamed -subj /CN=127.0.0.1 -addext subjectAltName=DNS:other.test
signed issued -CA ca.crt -CAkey ca.key -extfile <(echo subjectAltName=IP:127.0.0.1)
signed plain -signkey plain.key
signed expired -signkey expired.key -days -1

log "a private CA"
use_relay issued.pem
run_expect 1 quorate runs
assert_contains "$ERR" "the server's certificate is not trusted: its issuer is unknown"
AWS_CA_BUNDLE=$WORK/ca.crt run_expect 0 quorate backup prune
{ printf '\xef\xbb\xbf' && sed 's/$/\r/' ca.crt; } >windows.crt
{ echo "# A comment" && cat own.pem ca.crt; } >mixed.crt
for bundle in windows.crt mixed.crt issued.crt; do accepted "$bundle"; done

log "unusable bundles"
openssl x509 -in ca.crt -outform der -out ca.der
{ cat ca.crt && sed 3d own.crt; } >damaged.crt
rejected missing.crt "missing.crt cannot be read: No such file"
rejected ca.der "has no line -----BEGIN CERTIFICATE-----"
rejected ca.key "has no line -----BEGIN CERTIFICATE-----"
rejected damaged.crt "is damaged at certificate 2"
rejected own.crt "its issuer is unknown"

log "self-signed certificates"
use_relay own.pem
accepted own.crt
rejected ca.crt "it is self-signed"
for version in TLSv1_2 TLSv1_3; do
  use_relay plain.pem "$version"
  accepted plain.crt
done
use_relay misnamed.pem
rejected misnamed.crt "not valid for name"
use_relay expired.pem
rejected expired.crt "it has expired"

log "web identity"
s3 open -X PUT
S3_BUCKET=open use_relay issued.pem
serve mock-aws-login issued.pem
unset AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY
export AWS_ENDPOINT_URL_STS=https://127.0.0.1:$PORT AWS_CA_BUNDLE=$WORK/ca.crt
export AWS_WEB_IDENTITY_TOKEN_FILE=$WORK/token AWS_ROLE_ARN=arn:aws:iam::123456789012:role/ci
printf hush-valid >token
run_expect 0 quorate backup prune
assert_eq "$(requests '[.[].headers["x-amz-security-token"]] | unique[]')" hush-ci "the session token"
printf hush-forged >token
run_expect 1 quorate runs
assert_contains "$ERR" "The token is not valid (InvalidIdentityToken)"
assert_not_contains "$OUT$ERR" hush
