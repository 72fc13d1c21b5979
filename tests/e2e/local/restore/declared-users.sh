#!/usr/bin/env bash
# Older data has older users. After a restore and after rollback points, the declared ones must be in force again.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support restore maintenance
accept locks-go-back revisions-go-back users-go-back

declare_password() {
  declare_blocks <<EOF
  client {
    user     = "quorate"
    password = "own-secret"
  }
  auth {
    role "app" {
      permission "readwrite" { prefix = "/app/" }
    }
    user "app" {
      password = "$1"
      roles    = ["app"]
    }
  }
EOF
  run_expect 0 quorate apply -auto-approve
}

only_the_current_password_works() {
  run_expect 0 m1_etcdctl --user app:current put /app/key value
  run_expect 2 m1_etcdctl --user app:leaked put /app/key value
  assert_contains "$ERR" "authentication failed"
  run_expect 1 m1_etcdctl put /app/key value
  assert_contains "$ERR" "user name is empty"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
use_process_spec users 'release = "3.5.37"' 'soak = "0s"' 'verify = "hash"'
run_expect 0 quorate apply -auto-approve
put_data_v3
backup_now 3.5.37
declare_password leaked
set_variable release '"3.6.18"'
run_expect 0 quorate apply -auto-approve
declare_password current

log "rollback points from before the password was changed"
run_expect 0 quorate rollback -points -restore-users -auto-approve
assert_contains "$OUT" "As declared: users"
only_the_current_password_works

log "a backup from before authentication was turned on"
set_variable release '"3.5.37"'
restore 3.5.37
only_the_current_password_works

log "users that cannot be set are no success"
backup_now 3.5.37
m1_etcdctl --user quorate:own-secret role add undeclared
sed -i 's/\["app"\]/["app", "undeclared"]/; s/"current"/"rotated"/' "$SPEC/cluster.hcl"
run_expect 1 quorate restore -auto-approve -restore-users "$BACKUP"
assert_contains "$OUT$ERR" "the data is back, but"
only_the_current_password_works
m1_etcdctl --user quorate:own-secret role add undeclared
run_expect 0 quorate apply -auto-approve
run_expect 0 m1_etcdctl --user app:rotated get /app/key
