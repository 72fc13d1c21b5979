#!/usr/bin/env bash
# Declares users and roles for a new cluster, as docs/how-to/authentication.md shows. Changes them there, and through an imported spec with
# runtime "external".
# suite: full 3.5.37
# suite: nightly 3.4.23
# suite: nightly 3.6.18
# suite: nightly 3.7.5
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance certificates containers urls

version=${1:-3.5.37}
"$TESTS/fixtures/release-dir" "$RELEASES" "$version"
openssl ecparam -name prime256v1 -genkey -noout -out "$WORK/jwt.key"
use_process_spec users "release = \"$version\"" 'soak = "0s"' 'verify = "hash"' \
  "settings = { auth-token = \"jwt,priv-key=$WORK/jwt.key,sign-method=ES256\", bcrypt-cost = \"4\" }"
ENDPOINTS=$(endpoints)
as() { lab_etcdctl --user "$@"; }
role='role "app" {
  permission "readwrite" { prefix = "/app/" }
}'
user() { printf 'user "%s" {\n password = "%s"\n roles = ["app"]\n}' "$@"; }

log "a new cluster, whose users are only prepared"
declare_block auth "$role" "$(user app s3cret-one)"
plan_refused auth-lockout
declare_block client 'user = "quorate"' 'password = "s3cret-admin"'
declare_block auth 'enabled = false' "$role" "$(user app s3cret-one)"
converge
assert_contains "$(lab_etcdctl user get app)" "Roles: app"

log "enable"
declare_block auth "$role" "$(user app s3cret-one)"
show_plan
open_watch
undecided clients-locked-out quorate apply -auto-approve
close_watch
kill_at outcome auth apply
converge
run_expect 1 lab_etcdctl get /app/x
as app:s3cret-one put /app/x 1 >/dev/null
run_expect 1 as app:s3cret-one put /other 1

log "nothing unchanged is set"
token=$(curl -fsS "$(endpoint m1)/v3/auth/authenticate" -d '{"name": "app", "password": "s3cret-one"}' | jq -r .token)
run_expect 0 quorate apply -auto-approve
run_expect 0 quorate drift
curl -fsS -o /dev/null -H "Authorization: $token" "$(endpoint m1)/v3/kv/range" -d "{\"key\": \"$(printf /app/x | base64)\"}"

log "changes by hand"
as quorate:s3cret-admin user add stranger:anything >/dev/null
as quorate:s3cret-admin user passwd app --interactive=false <<<other >/dev/null
as quorate:s3cret-admin role grant-permission app read /secret >/dev/null
drift_has auth-as-declared auth-undeclared
show_plan
run_expect 0 quorate apply -auto-approve
run_expect 2 quorate plan -detailed-exitcode
assert_contains "$OUT" auth-undeclared
assert_not_contains "$OUT" auth-as-declared
as app:s3cret-one get /app/x >/dev/null
run_expect 1 as app:s3cret-one get /secret
assert_contains "$(as quorate:s3cret-admin user list)" stranger
as quorate:s3cret-admin user delete stranger >/dev/null

log "a command does without the passwords that it does not use"
cp "$SPEC/cluster.hcl" "$WORK/with-passwords.hcl"
sed -i 's/"s3cret-one"/chomp(file("app-password"))/' "$SPEC/cluster.hcl"
run_expect 0 quorate status
run_expect 0 quorate plan
assert_contains "$OUT" "app-password cannot be read"
run_expect 2 quorate drift
assert_contains "$OUT" "1 check is unknown"
run_expect 0 quorate backup
as quorate:s3cret-admin put /app/later x >/dev/null
run_expect 0 quorate restore -auto-approve latest
assert_no_output "a key from after the backup" as app:s3cret-one get /app/later
as quorate:s3cret-admin user delete app >/dev/null
refused_for auth-as-declared "app-password cannot be read"
assert_not_contains "$(as quorate:s3cret-admin user list)" app
sed -i 's/"s3cret-admin"/chomp(file("own-password"))/' "$SPEC/cluster.hcl"
run_expect 0 quorate backup list
run_expect 1 quorate status
assert_contains "$ERR" own-password
cp "$WORK/with-passwords.hcl" "$SPEC/cluster.hcl"
converge

log "a restore from before authentication leaves it on"
run_expect 0 quorate restore -auto-approve "$(quorate backup list -json | jq -r '[.backups[].id] | min')"
run_expect 1 lab_etcdctl get /app/x

log "quorate does not lock itself out"
declare_block auth 'user "quorate" { state = "absent" }'
plan_refused auth-lockout
assert_no_match "a password was stored or shown" -rlI s3cret "$SPEC/.quorate" "$WORK/printed"

log "quorate's own password"
declare_block auth "$role" "$(user app s3cret-one)" 'user "quorate" {' 'password = "s3cret-new"' 'roles = ["root"]' '}'
converge
run_expect 2 as quorate:s3cret-admin user list
as quorate:s3cret-new user list >/dev/null
declare_block client 'user = "quorate"' 'password = "s3cret-new"'
run_expect 0 quorate plan -detailed-exitcode

log "import, and runtime external"
as quorate:s3cret-new user add stranger:anything >/dev/null
SPEC=$WORK/external && mkdir "$SPEC"
export QUORATE_VAR_etcd_password=s3cret-new
run_expect 0 quorate import -external -etcd-user=quorate \
  "-release=file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz" "${ENDPOINTS%%,*}"
assert_contains "$(<"$SPEC/cluster.hcl")" 'permission "readwrite" { prefix = "/app/" }'
assert_not_contains "$(<"$SPEC/cluster.hcl")" s3cret
run_expect 0 quorate drift
declare_block auth "$role" "$(user app s3cret-two)" 'user "stranger" { state = "absent" }'
converge
as app:s3cret-two get /app/x >/dev/null
assert_not_contains "$(as quorate:s3cret-new user list)" stranger
assert_pages_show "$WORK/printed" authentication#declare-users-and-roles
