#!/usr/bin/env bash
# Every way back to older data, and the printed way forward again, while logged-in clients write, lock and change users.
# suite: full
# runs: first
. "$(dirname "$0")/../../../prelude.sh"
use_support restore maintenance

ctl() { etcdctl_at "$(endpoints)" --user root:secret --command-timeout 30s "$@"; }
revision() { ctl get /none -w json | jq .header.revision; }
lines() { wc -l <"$CLIENTS/$1"; }
has_more() { (($(lines "$1") > $2 + 2)); }

# Each client gets on, none has seen a broken promise, and the members agree.
clients_are_fine() {
  local log
  for log in writes locks users; do wait_for 30 "more $log" has_more "$log" "$(lines "$log")"; done
  assert_no_output "what the clients have seen" cat "$CLIENTS/violations"
  run_expect 0 ctl endpoint hashkv --rev "$(($(revision) - 3))" -w json
  assert_eq "$(json "$WORK/OUT" '[.[].HashKV.hash] | unique | length')" 1 "the number of different hashes"
}

# written_near REVISION: prints the keys that were acknowledged from there on, until a bump.
written_near() { awk -v from="$1" '$1 >= from && $1 < from + 5000000 { print $2 }' "$CLIENTS/writes" | sort; }
stored_keys() { ctl get --prefix /busy/ --keys-only | grep . | sort; }
missing_since() { comm -23 <(written_near "$1") <(stored_keys); }

has_every_write_since() {
  assert_at_most 10 "$(written_near "$1" | wc -l)" "the number of writes to check"
  stored_keys >/dev/null
  assert_no_output "acknowledged writes that are gone" missing_since "$1"
}

# goes_back VERSION ARG...: runs that command, and sets SINCE to a revision before it, and UNDO to the backup that it names.
goes_back() {
  SINCE=$(revision)
  clients_are_fine
  run_expect 0 briefly "$2" -auto-approve -var "release=$1" "${@:3}"
  assert_not_contains "$OUT" "Decision:"
  UNDO=$(tr -s ' \n' ' ' <<<"$OUT$ERR" | grep -oP 'To bring it back, .*? \K2\w+-\w+(-final)?')
}

# comes_back VERSION: runs the printed command, after which nothing from before the last `goes_back` is lost.
comes_back() {
  run_expect 0 briefly restore -auto-approve -var "release=$1" "$UNDO"
  clients_are_fine
  has_every_write_since "$SINCE"
}

every_way_back() {
  local old=$1 new=$2 before_restore leader member clients
  "$TESTS/fixtures/release-dir" "$RELEASES" "$old" "$new"
  use_process_spec "to-$new" 'soak = "0s"' 'settings = { "bcrypt-cost" = "4" }'
  apply "$old"
  "$LOAD" fill "$(endpoint m1)" --prefix /large/ --keys 50000 --value-size 1700 --values random
  assert_at_most 100000000 "$(stat -c %s "$SPEC/members/m1/data/member/snap/db")" "the size of the database"
  etcdctl_at "$(endpoint m1)" user add root:secret
  etcdctl_at "$(endpoint m1)" user grant-role root root
  etcdctl_at "$(endpoint m1)" auth enable
  declare_blocks <<<'  client {
    user     = "root"
    password = "secret"
  }'
  CLIENTS=$WORK/clients-$new
  "$TESTS/tools/busy-clients" "$(endpoints)" root:secret "$CLIENTS" &
  clients=$!
  on_exit stop_child "$clients"
  wait_for 30 "the first lock" test -s "$CLIENTS/locks"

  log "$new: rollback -points, and back"
  apply "$new"
  goes_back "$old" rollback -points
  clients_are_fine
  assert_output "$(written_near "$SINCE")" "the discarded writes" missing_since "$SINCE"
  comes_back "$new"

  log "$new: restore, and back"
  backup_now "$new"
  goes_back "$new" restore "$BACKUP"
  clients_are_fine
  assert_output "$(written_near "$SINCE")" "the discarded writes" missing_since "$SINCE"
  comes_back "$new"

  log "$new: a restore that has served is undone, and its writes are brought back"
  SINCE=$(revision)
  before_restore=$SINCE
  clients_are_fine
  kill_at outcome start-together restore -var "release=$new" "$BACKUP"
  wait_for 60 "the restored members serve" revision
  goes_back "$new" rollback -undo-restore
  clients_are_fine
  has_every_write_since "$before_restore"
  comes_back "$new"

  log "$new: recover from the leader, which has every write"
  SINCE=$(revision)
  clients_are_fine
  leader=$(ctl endpoint status -w json | jq -r '.[].Status | select(.header.member_id == .leader) | .header.member_id')
  leader=$(ctl member list -w json | jq -r ".members[] | select(.ID == $leader) | .name")
  for member in m1 m2 m3; do
    [[ $member == "$leader" ]] || { stop_manually "$member" KILL && rm -r "$SPEC/members/$member/data/member"; }
  done
  run_expect 0 briefly recover -auto-approve -var "release=$new"
  clients_are_fine
  has_every_write_since "$SINCE"

  log "$new: destroy, and back"
  goes_back "$new" destroy
  comes_back "$new"
  assert_output 50000 "the keys that no client has touched" eval "ctl get --prefix /large/ --limit 1 -w json | jq .count"
  echo "note: $new: $(lines writes) writes, $(lines locks) locks and $(lines users) users"
  stop_child "$clients"
  "$TESTS/cluster/stop" "$SPEC"
  rm -r "$SPEC/members" "$SPEC/.quorate"
}

every_way_back 3.4.23 3.5.37
every_way_back 3.6.18 3.7.5
