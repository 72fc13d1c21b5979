#!/usr/bin/env bash
# Every way back to older data, and the printed way forward again, while logged-in clients write, lock and change users.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support restore maintenance

ctl() { etcdctl_at "$(endpoints)" --user root:secret --command-timeout 30s "$@"; }
revision() { ctl get /none -w json | jq .header.revision; }
# A member may reject a token that another has just issued, so these requests go to one member each.
ctl_on() { etcdctl_at "$(endpoint "$1")" --user root:secret --command-timeout 30s "${@:2}"; }
hash_on() { ctl_on "$1" endpoint hashkv --rev "$2" -w json | jq '.[0].HashKV.hash'; }
lines() { wc -l <"$CLIENTS/$1"; }
has_more() { (($(lines "$1") > $2 + 2)); }

# Each client gets on, none has seen a broken promise, and the members agree.
clients_are_fine() {
  local log at member
  for log in writes locks users; do wait_for 30 "more $log" has_more "$log" "$(lines "$log")"; done
  assert_no_output "what the clients have seen" cat "$CLIENTS/violations"
  at=$(($(revision) - 3))
  for member in m2 m3; do assert_output "$(hash_on m1 "$at")" "the hash on $member" hash_on "$member" "$at"; done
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

# goes_back VERSION ARG...: runs that command, and sets SINCE to a revision before it, and UNDO to the arguments of the restore that it prints.
goes_back() {
  SINCE=$(revision)
  clients_are_fine
  run_expect 0 briefly "$2" -auto-approve -var "release=$1" "${@:3}"
  assert_not_contains "$OUT" "Decision:"
  read -ra UNDO < <(tr -s ' \n' ' ' <<<"$OUT$ERR" | grep -oP 'To bring it back, .*? restore .*?\K(-restore-users )?2\w+-\w+(-final)?')
}

# comes_back VERSION: runs the printed command, after which nothing from before the last `goes_back` is lost.
comes_back() {
  run_expect 0 briefly restore -auto-approve -var "release=$1" "${UNDO[@]}"
  clients_are_fine
  has_every_write_since "$SINCE"
}

start_cluster_and_clients() {
  use_process_spec "from-$1" 'soak = "0s"' 'settings = { "bcrypt-cost" = "4" }'
  apply "$1"
  "$LOAD" fill "$(endpoint m1)" --prefix /large/ --keys 50000 --value-size 1700 --values random
  assert_at_most 100000000 "$(stat -c %s "$SPEC/members/m1/data/member/snap/db")" "the size of the database"
  etcdctl_at "$(endpoint m1)" user add root:secret
  etcdctl_at "$(endpoint m1)" user grant-role root root
  etcdctl_at "$(endpoint m1)" auth enable
  declare_blocks <<<'  client {
    user     = "root"
    password = "secret"
  }'
  CLIENTS=$WORK/clients-$1
  "$TESTS/tools/busy-clients" "$(endpoints)" root:secret "$CLIENTS" &
  CLIENTS_PID=$!
  on_exit stop_child "$CLIENTS_PID"
  wait_for 30 "the first lock" test -s "$CLIENTS/locks"
}

upgrade_and_roll_back() {
  local old=$1 new=$2
  log "$new: rollback -points, and back"
  apply "$new"
  goes_back "$old" rollback -points
  clients_are_fine
  assert_output "$(written_near "$SINCE")" "the discarded writes" missing_since "$SINCE"
  comes_back "$new"
}

other_ways_back() {
  local version=$1 before_restore leader member
  log "$version: restore, and back"
  backup_now "$version"
  goes_back "$version" restore "$BACKUP"
  clients_are_fine
  assert_output "$(written_near "$SINCE")" "the discarded writes" missing_since "$SINCE"
  comes_back "$version"

  log "$version: a restore that has served is undone, and its writes are brought back"
  SINCE=$(revision)
  before_restore=$SINCE
  clients_are_fine
  kill_at outcome start-together restore -var "release=$version" "$BACKUP"
  wait_for 60 "the restored members serve" revision
  goes_back "$version" rollback -undo-restore
  clients_are_fine
  has_every_write_since "$before_restore"
  comes_back "$version"

  log "$version: recover from the leader, which has every write"
  SINCE=$(revision)
  clients_are_fine
  for leader in m1 m2 m3; do
    if curl -fsS "$(endpoint "$leader")/metrics" | grep -x 'etcd_server_is_leader 1'; then break; fi
  done
  for member in m1 m2 m3; do
    [[ $member == "$leader" ]] || { stop_manually "$member" KILL && rm -r "$SPEC/members/$member/data/member"; }
  done
  run_expect 0 briefly recover -auto-approve -var "release=$version"
  clients_are_fine
  has_every_write_since "$SINCE"

  log "$version: destroy, and back"
  goes_back "$version" destroy
  comes_back "$version"
}

stop_cluster_and_clients() {
  assert_output 50000 "the keys that no client has touched" eval "ctl get --prefix /large/ --limit 1 -w json | jq .count"
  echo "note: $(lines writes) writes, $(lines locks) locks and $(lines users) users"
  stop_child "$CLIENTS_PID"
  "$TESTS/cluster/stop" "$SPEC"
  rm -r "$SPEC/members" "$SPEC/.quorate"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18 3.7.5

start_cluster_and_clients 3.5.37
other_ways_back 3.5.37
upgrade_and_roll_back 3.5.37 3.6.18
stop_cluster_and_clients

start_cluster_and_clients 3.6.18
upgrade_and_roll_back 3.6.18 3.7.5
other_ways_back 3.7.5
stop_cluster_and_clients
