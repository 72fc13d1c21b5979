#!/usr/bin/env bash
# Tests profiles with the real AWS CLI: keys, credential_process and SSO, with a mock of the SSO portal.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support s3

# Prints the access keys and regions that have signed requests, in order.
signers() { requests '.[].headers.authorization | capture("=(?<key>\\w+)/\\d+/(?<region>[^/]+)") | "\(.key)@\(.region)"' | uniq | xargs; }
signs_as() {
  faults
  run_expect 0 quorate runs
  assert_eq "$(signers)" "$1" "signers"
}
# fails_with TEXT...: also checks that no secret is printed.
fails_with() {
  local text
  run_expect 1 quorate runs
  for text in "$@"; do assert_contains "$ERR" "$text"; done
  assert_not_contains "$OUT$ERR" hush
}
# sso_login TOKEN EXPIRY: leaves what `aws sso login` would.
sso_login() {
  rm -rf "$HOME/.aws/cli"
  jq -n --arg token "$1" --arg expiry "$2" '{accessToken: $token, expiresAt: $expiry}' \
    >"$HOME/.aws/sso/cache/$(printf company | sha1sum | cut -c 1-40).json"
}

start_s3
cli=$("$TESTS/fixtures/conda" awscli=2.36.47 --with-dependencies)
use_process_spec profiles 'release = "3.5.37"'
s3 open -X PUT
start_relay
S3_ENDPOINT=$RELAY use_s3_state
serve mock-aws-login
export AWS_ENDPOINT_URL_SSO=http://127.0.0.1:$PORT HOME=$WORK/home PATH=$WORK/bin:$PATH
unset AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY AWS_CONFIG_FILE AWS_SHARED_CREDENTIALS_FILE
mkdir -p "$HOME/.aws/sso/cache" "$WORK/bin"
# The CLI's own first line names the directory that it was installed in, which has been renamed.
printf '#!/bin/sh\nexec "%s/python" "%s/aws" "$@"\n' "$cli" "$cli" >"$WORK/bin/aws"
# Each call returns the next session token, valid for $LIFETIME seconds. Calls fail once the relay has injected a fault, if $WORK/flaky
# exists.
cat >"$WORK/bin/issue" <<SCRIPT
#!/bin/sh
echo >>"$WORK/calls"
call=\$(wc -l <"$WORK/calls")
[ ! -e "$WORK/flaky" ] || ! grep -q slow-reset "$WORK/s3/requests" || { touch "$WORK/refused" && exit 1; }
jq -n --arg token "hush-\$call" '{Version: 1, AccessKeyId: "process", SecretAccessKey: "hush", SessionToken: \$token,
  Expiration: (now + (env.LIFETIME | tonumber) | todate)}'
SCRIPT
chmod +x "$WORK"/bin/*
printf '%s\n' '[default]' 'aws_access_key_id = dummy' 'aws_secret_access_key = dummy-secret' \
  '[audit]' 'aws_access_key_id = reader' 'aws_secret_access_key = dummy-secret' \
  '[half]' 'aws_access_key_id = reader' >"$HOME/.aws/credentials"
cat >"$HOME/.aws/config" <<CONFIG
[default]
region = eu-west-1
[profile audit]
region = eu-north-1
[profile process]
credential_process = issue
[profile noisy]
credential_process = sh -c 'echo hush; echo hush >&2; exit 1'
[profile sso]
sso_session = company
sso_account_id = 123456789012
sso_role_name = admin
[sso-session company]
sso_start_url = $AWS_ENDPOINT_URL_SSO/start
sso_region = us-east-1
CONFIG

log "keys, and their precedence"
AWS_PROFILE='' signs_as dummy@eu-west-1
AWS_PROFILE=audit signs_as reader@eu-north-1
AWS_PROFILE=audit AWS_ACCESS_KEY_ID=dummy AWS_SECRET_ACCESS_KEY=dummy-secret signs_as dummy@eu-north-1

log "profiles that cannot be used"
AWS_PROFILE=misspelled fails_with '"misspelled" is not in' "aws configure list-profiles"
AWS_PROFILE=half fails_with "missing: aws_secret_access_key"
AWS_PROFILE=noisy fails_with "its credential_process failed"
run_expect 0 env PATH="$WORK/empty" "$QUORATE" -chdir="$SPEC" runs
run_expect 1 env PATH="$WORK/empty" AWS_PROFILE=process "$QUORATE" -chdir="$SPEC" runs
assert_contains "$ERR" "is not in PATH"
assert_contains "$ERR" "install the AWS CLI"

log "SSO"
S3_BUCKET=open S3_ENDPOINT=$RELAY use_s3_state
export AWS_PROFILE=sso
fails_with "aws sso login --profile sso"
sso_login hush-valid 2020-01-01T00:00:00Z
fails_with "its SSO session has expired" "aws sso login --profile sso"
sso_login hush-revoked 2096-01-01T00:00:00Z
fails_with "its SSO session has expired"
sso_login hush-valid 2096-01-01T00:00:00Z
signs_as sso@us-east-1
assert_eq "$(requests '[.[].headers["x-amz-security-token"]] | unique[]')" hush-admin "the session token"

log "a command that outlasts its credentials"
tokens() { requests '.[].headers["x-amz-security-token"]' | uniq | wc -l; }
export AWS_PROFILE=process LIFETIME=20
faults 'slow-reset ^PUT .*/probes/' 'slow-reset ^PUT .*/locks/'
run_expect 0 quorate backup prune
assert_faults slow-reset slow-reset
(($(tokens) >= 3)) || fail "the credentials were not refreshed twice: $(tokens) tokens"

log "a failed refresh does not matter while the credentials are valid"
touch "$WORK/flaky"
faults 'slow-reset ^PUT .*/probes/' 'slow-reset ^PUT .*/locks/'
LIFETIME=44 run_expect 0 quorate backup prune
assert_eq "$(tokens)" 1 "session tokens"
assert_file "$WORK/refused"
