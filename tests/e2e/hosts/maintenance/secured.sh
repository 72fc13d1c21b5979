#!/usr/bin/env bash
# Runs restart, defrag and allow_downtime on adopted systemd members with TLS and authentication.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance lab-members
accept revisions-go-back users-go-back

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
start_lab 3 --tls
export QUORATE_VAR_password=pw-51c7e09d

# Runs etcdctl as the user that the client certificate names.
as_client() { lab_etcdctl --command-timeout 30s "$@"; }

# secured_cluster NAME "HOST..." [OPTION...]: installs a cluster with authentication, and a spec that logs in.
secured_cluster() {
  local user
  lab_etcd 3.5.37 --tls --user etcd --hosts "$2" --set bcrypt-cost=4 "${@:3}"
  as_client role add root
  for user in root etcd-client; do
    as_client user add "$user" --interactive=false <<<"$QUORATE_VAR_password"
    as_client user grant-role "$user" root
  done
  as_client auth enable
  as_client put kept value
  use_lab_spec "$1" adopt 'release = "3.5.37"' 'soak = "0s"' 'settings_policy = "rewrite"'
  printf 'variable "password" {\n  type      = string\n  sensitive = true\n}\n' >"$SPEC/password.hcl"
  sed -i -e "/member \"h[^${2//[h ]/}]\"/d" -e '$i\  client {\n    user     = "root"\n    password = var.password\n  }' "$SPEC/cluster.hcl"
}
invocation() { on_host "$1" systemctl show -p InvocationID --value etcd; }
assert_key() { assert_eq "$(as_client get kept --print-value-only)" value "the key"; }

log "restart"
secured_cluster three "h1 h2 h3" --config file --set quota-backend-bytes=8000000
before=$(each_lab_host invocation)
run_expect 0 quorate restart -auto-approve
note_done "restart: "
assert_leader_last stop
assert_all_changed "$before" "units that were not restarted" each_lab_host invocation

log "defrag"
run_expect 0 quorate defrag -auto-approve
note_done "defrag: "
assert_leader_last defragment
assert_key

log "NOSPACE"
for _ in {1..20}; do head -c 1000000 /dev/zero | tr '\0' x | as_client put filler >/dev/null 2>&1 || break; done
assert_contains "$(as_client alarm list)" NOSPACE
run_expect 0 quorate defrag -compact -auto-approve
assert_no_output alarms as_client alarm list
as_client put probe value

for hosts in "h1" "h1 h2"; do
  log "allow_downtime on $hosts"
  clear_hosts
  secured_cluster "of-${#hosts}" "$hosts" --config env
  run_expect 1 quorate restart -auto-approve
  assert_contains "$OUT$ERR" allow_downtime
  sed -i 's/^  rollout {/&\n    allow_downtime = true/' "$SPEC/cluster.hcl"
  run_expect 0 quorate defrag -auto-approve

  log "a crash while a member is down"
  kill_at outcome stop restart
  run_expect 0 quorate restart -auto-approve
  assert_key

  set_variable settings '{ snapshot-count = "5000" }'
  apply 3.6.18
  assert_contains "$APPLIED" "downtime:"
  lab_at_version 3.6.18
  assert_key
  run_expect 0 quorate rollback -points -auto-approve
  lab_at_version 3.5.37
  assert_key
  assert_no_match "the password was stored" -rlF --exclude=snapshot.db "$QUORATE_VAR_password" "$SPEC"
done
