#!/usr/bin/env bash
# Authentication. A client without access is refused before anything is done, and the error says what is missing. With
# an authorized user, the cluster is upgraded while a client writes, its backup passes a test restore, and the password
# appears nowhere.
# suite: nightly
# shellcheck disable=SC2016 # backticks in expected messages
. "$(dirname "$0")/../../../prelude.sh"
use_support restore
accept revisions-go-back clients-locked-out

PASSWORD=pw-6f1d0c93ab274e58
export QUORATE_VAR_password=$PASSWORD QUORATE_LOG=trace
printf 'user = "root:%s"\n' "$PASSWORD" >"$WORK/curl-root"

# declare_client LINE...: replaces the `client` block, or removes it if there are no lines.
declare_client() {
  sed -i '/^  client {/,/^  }/d' "$SPEC/cluster.hcl"
  printf 'variable "password" {\n  type = string\n  sensitive = true\n}\n' >"$SPEC/password.hcl"
  [[ $# -gt 0 ]] || return 0
  { echo "  client {" && printf '    %s\n' "$@" && echo "  }"; } >"$WORK/client"
  sed -i "/^  connection \"local\" {}/r $WORK/client" "$SPEC/cluster.hcl"
}
declare_user() { declare_client "user = \"$1\"" "password = ${2:-var.password}"; }

# ctl VERSION ARG...: runs that version's etcdctl as $CTL_USER (USER:PASSWORD), passed in the environment to keep it out
# of the process list. Uses TLS with the certificate $CTL_CERT, if that is set.
ctl() (
  local urls tls=()
  urls=$(endpoints)
  if [[ -n $CTL_CERT ]]; then
    urls=${urls//http:/https:} tls=(--cacert "$WORK/pki/ca.crt" --cert "$CTL_CERT.crt" --key "$CTL_CERT.key")
  fi
  export ETCDCTL_API=3 ETCDCTL_USER=$CTL_USER
  [[ -n $CTL_USER ]] || unset ETCDCTL_USER
  "$("$TESTS/fixtures/get" "$1")/etcdctl" --endpoints "$urls" "${tls[@]}" "${@:2}" 2>"$WORK/ctl"
)
CTL_USER='' CTL_CERT=''

# ctl_each VERSION: runs one etcdctl command for each line of stdin.
ctl_each() {
  local line
  while read -r line; do
    # shellcheck disable=SC2086 # words of a command
    ctl "$1" $line >"$WORK/ctl-out" || fail "etcdctl $line: $(cat "$WORK/ctl")"
  done
}

# enable_auth VERSION: enables authentication with the users root and ann, who can only read and write some keys.
enable_auth() {
  ctl_each "$1" <<COMMANDS
role add root
user add root:$PASSWORD
user grant-role root root
user add ann:$PASSWORD
role add all
user grant-role ann all
role grant-permission all readwrite data/ data0
auth enable
COMMANDS
  CTL_USER=root:$PASSWORD
}

data() { ctl "$1" get --prefix data/ -w json | jq -cS '[.kvs[] | [.key, .value, .mod_revision, .lease]]'; }

# keep_writing VERSION: writes keys until $WORK/enough exists, and lists the acknowledged ones in $WORK/acknowledged.
keep_writing() {
  local number=0 tick
  exec {tick}<> <(:)
  while [[ ! -e $WORK/enough ]]; do
    number=$((number + 1))
    ! ctl "$1" put "written/$number" "$number" >/dev/null || echo "written/$number" >>"$WORK/acknowledged"
    read -rt 0.4 -u "$tick" || true
  done
}

# keep NAME: saves the output of the last command.
keep() { cat "$WORK/OUT" "$WORK/ERR" >"$WORK/output/$1"; }

# nowhere PATH...: checks that the password is not in these paths, except in etcd's own data directories.
nowhere() { assert_no_match "files with the password" -rlaF --exclude-dir='data*' "$PASSWORD" "$@"; }

with_a_user() {
  local before writer watcher
  use_process_spec v31
  declare_user root
  # Authentication is still off, so quorate does not log in.
  apply 3.1.20
  put_data_v3
  enable_auth 3.1.20
  before=$(data 3.1.20)
  assert_contains "$before" '["'

  log "unauthorized clients"
  declare_client
  refused 3.2.32 let-in m1 Range "denied to a client without a user" 'set `user` and `password` in the `client` block'
  declare_user nobody
  refused 3.2.32 let-in m2 Authenticate 'denied to user "nobody"' 'check `user` and `password`'
  declare_user root '"not-the-password"'
  refused 3.2.32 let-in m3 Authenticate 'denied to user "root"' "the password is wrong"
  run_expect 1 quorate plan -var release=3.2.32
  assert_not_contains "$OUT$ERR" not-the-password
  declare_user ann
  refused 3.2.32 let-in m1 'denied to user "ann"' "permission denied" 'etcdctl user grant-role ann root'
  run_expect 1 quorate backup -var release=3.2.32
  assert_contains "$OUT$ERR" 'etcdctl user grant-role ann root'
  keep refused

  log "import as an authorized user"
  run_expect 1 "$QUORATE" import "-process=$SPEC/members" "-out=$WORK/imported/cluster.hcl"
  assert_contains "$ERR" "import again with -etcd-user=root"
  run_expect 1 "$QUORATE" import "-process=$SPEC/members" -etcd-user=root "-out=$WORK/imported/cluster.hcl"
  assert_contains "$ERR" "the environment variable QUORATE_VAR_etcd_password"
  export QUORATE_VAR_etcd_password=$PASSWORD
  run_expect 0 "$QUORATE" import "-process=$SPEC/members" -etcd-user=root "-out=$WORK/imported/cluster.hcl"
  run_expect 0 "$QUORATE" "-chdir=$WORK/imported" plan -detailed-exitcode
  unset QUORATE_VAR_etcd_password
  nowhere "$WORK/imported"

  log "an authorized user, with a password file, a saved plan and a writing client"
  declare_user root "chomp(file(\"$WORK/password\"))"
  keep_writing 3.1.20 &
  writer=$!
  watch_processes "$WORK/output/processes" &
  watcher=$!
  on_exit touch "$WORK/enough"
  run_expect 0 quorate plan "-out=$WORK/output/saved" -var release=3.2.32
  keep plan
  run_expect 0 "$QUORATE" show -json "$WORK/output/saved"
  keep show
  run_expect 0 quorate apply "$WORK/output/saved"
  keep apply
  note_done "3.2.32: "
  assert_contains "$OUT" "test restore"
  touch "$WORK/enough"
  wait "$writer" "$watcher"
  assert_no_changes 3.2.32
  at_version 3.2.32
  assert_eq "$(data 3.2.32)" "$before" "data"
  written
  run_expect 0 quorate backup -json -var release=3.2.32
  keep backup
  run_expect 0 quorate runs show "$(basename "$(dirname "$(journal)")")" -json -var release=3.2.32
  keep runs
  processes_watched "$WORK/output/processes"
  nowhere "$WORK/output" "$SPEC/.quorate" "$SPEC/members"
}

# Checks that every acknowledged key is present.
written() {
  [[ $(wc -l <"$WORK/acknowledged") -gt 10 ]] || fail "only $(wc -l <"$WORK/acknowledged") writes were acknowledged"
  ctl 3.2.32 get --prefix written/ --keys-only | sed '/^$/d' | sort >"$WORK/there"
  lost=$(sort "$WORK/acknowledged" | comm -23 - "$WORK/there")
  assert_empty "$lost" "lost acknowledged writes"
  echo "note: $(wc -l <"$WORK/acknowledged") writes acknowledged, none lost"
}

# Covers HashKV (3.3 and later), tokens that a restart invalidates, and the rung during which users must not change.
several_rungs() {
  local before member newer older
  before=$(data 3.2.32)
  apply 3.4.23
  assert_eq "$(data 3.4.23)" "$before" "data"
  # Give ann all keys, so that only the calls that need the root role still fail.
  ctl 3.4.23 role grant-permission all readwrite --prefix '' >"$WORK/ctl-out" || fail "etcdctl role: $(cat "$WORK/ctl")"
  declare_user ann
  refused 3.5.37 let-in 'Snapshot: denied to user "ann"' 'etcdctl user grant-role ann root'
  declare_user root
  refused 3.5.37 auth-frozen-3.5 "authentication is enabled"
  # A restore restarts the members' logs, so an old token is worse than none.
  backup_now 3.4.23
  ctl_each 3.4.23 <<<"auth disable"
  declare_client
  run_expect 0 quorate restore -dry-run -var release=3.4.23 "$BACKUP"
  assert_not_contains "$OUT" users-go-back
  CTL_USER='' ctl_each 3.4.23 <<<"auth enable"
  declare_user root
  ctl_each 3.4.23 <<<"put data/1 overwritten"
  restore 3.4.23
  assert_eq "$(data 3.4.23)" "$before" "data"
  # The spec declares that users will not change during the upgrade.
  sed -i 's/^  rollout {/&\n    users = "frozen"/' "$SPEC/cluster.hcl"
  run_expect 0 quorate apply -auto-approve -var release=3.5.37 -var hold_before=no-return
  assert_contains "$OUT" 'with users = "frozen"'
  # A user is added anyway.
  for member in m1 m2 m3; do
    if curl -fsS -m 5 "$(endpoint "$member")/version" | grep -F 3.5.37 >/dev/null; then newer=$member; else older=$member; fi
  done
  ETCDCTL_API=3 ETCDCTL_USER=$CTL_USER "$("$TESTS/fixtures/get" 3.5.37)/etcdctl" --endpoints "$(endpoint "$newer")" \
    user add late:secret >"$WORK/ctl-out"
  apply 3.5.37
  assert_contains "$APPLIED" "user \"late\" has no password on $older, so anyone can log in as that user."
  assert_contains "$APPLIED" "The password was set while versions were mixed."
  assert_eq "$(data 3.5.37)" "$before" "data"
}

# Releases since 2026 reject every request from an unauthenticated client.
strict_members() {
  use_process_spec v35
  declare_user root
  apply 3.5.37
  CTL_USER=''
  enable_auth 3.5.37
  declare_client
  refused 3.6.18 let-in m1 Status "denied to a client without a user"
  declare_user root '"not-the-password"'
  refused 3.6.18 let-in m1 Authenticate 'denied to user "root"'
  declare_user root
  run_expect 2 quorate plan -detailed-exitcode -var release=3.6.18
}

# Authenticates by a certificate's common name. 3.2 uses only that, and 3.3 prefers a user and password.
by_certificate() {
  local client=("ca   = file(\"$WORK/pki/ca.crt\")" "cert = file(\"$WORK/pki/client.crt\")" "key  = file(\"$WORK/pki/client.key\")")
  "$TESTS/tools/pki" "$WORK/pki" m:127.0.0.1
  use_process_spec tls \
    "settings = { trusted-ca-file = \"$WORK/pki/ca.crt\", cert-file = \"$WORK/pki/m/server.crt\", key-file = \"$WORK/pki/m/server.key\", client-cert-auth = \"true\" }"
  sed -i 's|client_url = "http:|client_url = "https:|' "$SPEC/cluster.hcl"
  declare_client "${client[@]}"
  apply 3.2.32
  # The members' certificate has the common name m, which the test uses as the administrator.
  CTL_USER='' CTL_CERT=$WORK/pki/m/server
  ctl_each 3.2.32 <<COMMANDS
put data/a 1
role add root
user add root:$PASSWORD
user grant-role root root
user add m:$PASSWORD
user grant-role m root
user add etcd-client:$PASSWORD
auth enable
COMMANDS
  refused 3.3.27 let-in Range 'denied to a client whose certificate names "etcd-client"' \
    'etcdctl user grant-role etcd-client root'
  declare_client "${client[@]}" 'user = "root"' "password = var.password"
  refused 3.3.27 let-in 'denied to user "root"' 'the member uses the common name of the client certificate, "etcd-client"'
  ctl_each 3.2.32 <<<"user grant-role etcd-client root"
  declare_client "${client[@]}"
  apply 3.3.27
  ctl_each 3.3.27 <<<"user revoke-role etcd-client root"
  QUORATE_VAR_verify='hash' refused 3.4.23 let-in 'whose certificate names "etcd-client"'
  declare_client "${client[@]}" 'user = "root"' "password = var.password"
  apply 3.4.23
  assert_eq "$(data 3.4.23 | jq length)" 1 "keys"
}

# The v2 API uses HTTP Basic authentication. The guest role has no permissions here.
by_the_v2_api() {
  local before url
  use_process_spec v21
  declare_user root
  apply 2.1.1
  url=$(endpoint m1)
  put_data_v2 "$url"
  set_v2 users/root "{\"user\": \"root\", \"password\": \"$PASSWORD\"}"
  set_v2 users/ann "{\"user\": \"ann\", \"password\": \"$PASSWORD\"}"
  set_v2 enable ''
  CURL_TLS=(-K "$WORK/curl-root")
  set_v2 roles/guest '{"role": "guest", "revoke": {"kv": {"read": ["*"], "write": ["*"]}}}'
  before=$(data_v2 "$url")
  assert_contains "$before" "v2 value"
  declare_client
  refused 2.2.5 let-in m1 /v2/keys/ "denied to a client without a user" 'set `user` and `password`'
  declare_user root '"not-the-password"'
  refused 2.2.5 let-in /v2/keys/ 'denied to user "root"' 'check `user` and `password`'
  declare_user ann
  refused 2.2.5 let-in /v2/keys/ 'denied to user "ann"' "user grant --roles root ann"
  declare_user root
  apply 2.2.5
  assert_contains "$APPLIED" "test restore"
  apply 2.3.8
  at_version 2.3.8
  assert_eq "$(data_v2 "$url")" "$before" "v2 data"
  # The restore assembles a cluster from the backup, and membership changes need the root role.
  backup_now 2.3.8
  curl -fsS -m 5 "${CURL_TLS[@]}" -o "$WORK/v2" -X PUT -d value=overwritten "$url/v2/keys/data/dir%201/key"
  restore 2.3.8
  assert_eq "$(data_v2 "$url")" "$before" "v2 data"
  nowhere "$SPEC/.quorate" "$SPEC/members"
}
set_v2() {
  curl -fsS -m 5 "${CURL_TLS[@]}" -o "$WORK/v2" -X PUT "$(endpoint m1)/v2/auth/$1" -H 'Content-Type: application/json' -d "$2" ||
    fail "v2 auth: $1: $(cat "$WORK/v2")"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 2.1.1 2.2.5 2.3.8 3.1.20 3.2.32 3.3.27 3.4.23 3.5.37 3.6.18
mkdir "$WORK/output"
# Check that the search can find the password.
printf '%s\n' "$PASSWORD" >"$WORK/password"
grep -qaF "$PASSWORD" "$WORK/password" || fail "the search does not find the password"
log "user and password: 3.1.20 -> 3.2.32"
with_a_user
log "3.2.32 -> 3.3.27 -> 3.4.23 -> 3.5.37"
several_rungs
log "3.5.37 members"
strict_members
log "certificates: 3.2.32 -> 3.3.27 -> 3.4.23"
by_certificate
log "the v2 API: 2.1.1 -> 2.2.5 -> 2.3.8"
by_the_v2_api
