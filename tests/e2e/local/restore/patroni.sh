#!/usr/bin/env bash
# A restore can leave out all leased keys. Two nodes of a current Patroni, which log in with etcd's default tokens, keep their
# primary through every change.
# suite: nightly
# needs: root
. "$(dirname "$0")/../../../prelude.sh"
use_support restore maintenance

old=3.5.37 new=3.6.18
"$TESTS/fixtures/release-dir" "$RELEASES" "$old"
use_process_spec patroni 'soak = "0s"' 'verify = "hash"'
apply "$old"

log "-without-leased-keys leaves out the lock"
run_expect 0 etcdctl3 lease grant 3600
lease=$(cut -d ' ' -f 2 <<<"$OUT")
etcdctl3 put "--lease=$lease" /service/other/leader pg1
etcdctl3 put "--lease=$lease" /service/other/members/pg1 '{"conn_url":"postgres://pg1/postgres","api_url":"http://pg1/patroni"}'
etcdctl3 put /service/other/initialize 1
backup_now "$old"
restore "$old" -without-leased-keys
for member in m1 m2 m3; do
  assert_output /service/other/initialize "the keys of $member" \
    etcdctl_at "$(endpoint "$member")" get --prefix --keys-only --consistency=s /service/
done

patroni=$("$TESTS/fixtures/patroni")
etcdctl3 user add root:secret
etcdctl3 user grant-role root root
etcdctl3 auth enable
declare_blocks <<<'  client {
    user     = "root"
    password = "secret"
  }'
"$TESTS/fixtures/release-dir" "$RELEASES" "$new"

nodes=$(mktemp -d /var/tmp/patroni.XXXXXX)
on_exit rm -rf "$nodes"
# Each test has its own loopback addresses, so that the ports are free.
subnet=127.$((RANDOM % 200 + 20)).$((RANDOM % 250))

start_node() {
  local programs=(/usr/lib/postgresql/*/bin)
  mkdir "$nodes/$1"
  cat >"$nodes/$1/patroni.yml" <<YAML
scope: db
name: pg$1
restapi: {listen: "$subnet.$1:8008", connect_address: "$subnet.$1:8008"}
etcd3: {hosts: "$(endpoints | sed 's,http://,,g')", username: root, password: secret}
bootstrap:
  dcs: {ttl: 60, loop_wait: 2, retry_timeout: 28}
  initdb: [no-sync]
  pg_hba: ["host all all 127.0.0.0/8 trust", "host replication all 127.0.0.0/8 trust"]
postgresql:
  listen: $subnet.$1:5432
  connect_address: $subnet.$1:5432
  data_dir: $nodes/$1/data
  bin_dir: ${programs[-1]}
  pgpass: $nodes/$1/pgpass
  authentication: {superuser: {username: postgres}, replication: {username: postgres}}
  parameters: {unix_socket_directories: $nodes/$1, fsync: "off"}
YAML
  chown -R postgres: "$nodes"
  # The capability lets it read its own program, which is in root's cache.
  env -i -C "$nodes/$1" PATH=/usr/bin:/bin setpriv --reuid postgres --regid postgres --init-groups \
    --inh-caps +dac_read_search --ambient-caps +dac_read_search "$patroni" patroni.yml >>"$WORK/pg$1.log" 2>&1 &
  on_exit stop_child $!
}

api() { curl -fsS -m 60 --noproxy '*' "http://$subnet.$1:8008/$2" "${@:3}"; }
holds_lock() { [[ $(etcdctl3 --user root:secret get /service/db/leader --print-value-only) == "pg$1" ]]; }
forget_logs() { truncate -s 0 "$WORK"/pg?.log; }

# primary_stays NODE REPLICA: waits until both have taken part in a later cycle, and reads what they have logged.
primary_stays() {
  local lines
  lines=$(wc -l <"$WORK/pg$2.log")
  has_followed() { tail -n "+$((lines + 1))" "$WORK/pg$2.log" | grep -q "following a leader (pg$1)"; }
  wait_for 30 "the replica follows pg$1" has_followed "$1" "$2"
  wait_for 10 "pg$1 holds the lock" holds_lock "$1"
  lines=$(wc -l <"$WORK/pg$1.log")
  has_renewed() { tail -n "+$((lines + 1))" "$WORK/pg$1.log" | grep -q "the leader with the lock"; }
  wait_for 30 "pg$1 has renewed its lock" has_renewed "$1"
  run_expect 0 api "$1" primary
  run_expect 1 grep -iE 'demot|promoted self' "$WORK/pg1.log" "$WORK/pg2.log"
}

start_node 1
wait_for 60 "pg1 is the primary" api 1 primary
start_node 2
wait_for 60 "pg2 is a replica" api 2 replica
forget_logs

log "an upgrade, and a rollback to the points"
apply "$new"
run_expect 0 quorate rollback -points -auto-approve -var "release=$old"
primary_stays 1 2

log "an upgrade, a defragmentation and a replacement"
apply "$new"
run_expect 0 quorate defrag -auto-approve -var "release=$new"
apply "$new" -replace=m1
primary_stays 1 2

log "a restore of a backup from before a switchover"
backup_now "$new"
api 1 switchover -d '{"leader": "pg1", "candidate": "pg2"}'
wait_for 30 "pg2 is the primary" api 2 primary
wait_for 40 "pg1 is a replica" api 1 replica
forget_logs
restore "$new"
primary_stays 2 1
