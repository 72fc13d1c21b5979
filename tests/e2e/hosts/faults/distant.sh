#!/usr/bin/env bash
# A distant host gets a whole turn at once. The member comes back if the controller vanishes in the middle of it, and no stop waits
# for an open watch. The snapshots of a large database come side by side, and still show a member that differs.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support link

version_of() { "${IN_NET[@]}" curl -fsS -m 2 "http://10.77.0.1${1#h}:2379/version" | text_field etcdserver; }
has_swapped() { for SWAPPED in h1 h2 h3; do ! on_host "$SWAPPED" test -e /run/swapped || return 0; done; return 1; }

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
start_lab 3
lab_etcd 3.5.37 --config env --user etcd
use_lab_spec distant adopt 'release = "3.6.18"' 'soak = "0s"' 'verify = "hash"'
"$TESTS/lab/distance" 50
# shellcheck disable=SC2153 # from etcd.env
start_writer distant "$ENDPOINTS" --api v3

log "the controller vanishes during a swap"
each_lab_host slow_down_swap
in_background apply -auto-approve
wait_for 60 "a swap" has_swapped
vanishes lab_member_serves "$SWAPPED"
assert_output 3.6.18 "the version that the host has started by itself" version_of "$SWAPPED"
each_lab_host end_slow_swap

log "the next run upgrades the others, which each have a watch"
for host in h1 h2 h3; do
  [[ $host != "$SWAPPED" ]] || continue
  "${IN_NET[@]}" curl -sSN -o "$WORK/$host.watch" -d '{"create_request":{"key":"eA=="}}' "http://10.77.0.1${host#h}:2379/v3/watch" 2>>"$WORK/watches" &
  on_exit stop_child $!
  wait_for 10 "the watch on $host" grep created "$WORK/$host.watch"
done
run_expect 0 quorate apply -auto-approve -lock-timeout=3m
wait_for 10 "a watch is reset" grep "Connection reset by peer" "$WORK/watches"
lab_at_version 3.6.18
each_lab_host assert_no_timer
assert_no_changes 3.6.18
stop_writer distant

log "a large database, which differs on one member"
host_etcdctl h1 put /app/config original >/dev/null
"${IN_NET[@]}" "$LOAD" fill "${ENDPOINTS%%,*}" --prefix=/data/ --keys=60000 --value-size=50 --workers=8 >/dev/null
sed -i '/^verify = /d' "$SPEC"/*.hclvars
for host in h1 h2 h3; do
  on_host "$host" "systemctl stop etcd && { [ $host != h3 ] || sed -i s/original/modified/g $DATA/member/snap/db; } && systemctl start etcd"
  wait_for 30 "$host is back" host_etcdctl "$host" endpoint health
done
run_expect 2 quorate drift
assert_contains "$OUT" "h3 has different data from h1 and h2"
lab_etcdctl move-leader "$(host_etcdctl h3 endpoint status -w json | python3 -c 'import json, sys; print("%x" % json.load(sys.stdin)[0]["Status"]["header"]["member_id"])')" >/dev/null
run_expect 0 quorate backup
assert_contains "$OUT$ERR" "h3 has other data than the rest"
assert_no_match "the backup has h3's data" -l modified "$(printf '%s\n' "$SPEC"/.quorate/backups/2* | tail -n 1)/snapshot.db"
