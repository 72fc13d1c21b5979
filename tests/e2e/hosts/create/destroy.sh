#!/usr/bin/env bash
# Destroys a systemd cluster, one of whose data directories is a mount point. Then creates it again, restores and cleans it.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
start_lab 3
on_host h3 'mkdir /var/lib/etcd /srv/disk && mount --bind /srv/disk /var/lib/etcd'
use_lab_spec created create 'release = "3.5.37"'

assert_gone() {
  assert_fails 1 "$1 has the unit" on_host "$1" systemctl cat etcd
  run_expect 0 on_host "$1" 'test ! -e /usr/local/bin/etcd && test ! -e /var/lib/etcd/member'
}
assert_key() { assert_output "$1" "the key" on_host h1 etcdctl get kept --print-value-only; }

run_expect 0 quorate apply -auto-approve
on_host h1 etcdctl put kept value
run_expect 0 quorate destroy -auto-approve
note_done
each_lab_host assert_gone
backup=$(basename "$(dirname "$(journal)")")
run_expect 0 on_host h1 "test -s /var/lib/etcd.quorate-replaced-$backup/member/snap/db"
run_expect 0 on_host h3 "test -s /var/lib/etcd/member.quorate-replaced-$backup/snap/db"

log "another state directory does not know that the cluster was destroyed"
mv "$SPEC/.quorate" "$WORK/state"
run_expect 1 quorate plan
assert_contains "$OUT$ERR" hosts-empty
rm -r "$SPEC/.quorate"
mv "$WORK/state" "$SPEC/.quorate"

run_expect 0 quorate apply -auto-approve
assert_key ""
run_expect 0 quorate destroy -auto-approve -skip-backup
run_expect 0 quorate restore -auto-approve "$backup"
assert_key value
run_expect 0 quorate plan -detailed-exitcode

log "clean also finds the data inside the mount point"
on_host h3 mkdir /var/lib/etcd/member.quorate-trial-5f2a
run_expect 0 quorate clean -include-rollback -auto-approve
assert_contains "$OUT" "/var/lib/etcd/member.quorate-replaced-$backup"
assert_contains "$OUT" "temporary file"
assert_eq "$(on_host h3 'ls -A /srv/disk; ls -A /var/lib | grep quorate' | xargs)" "member etcd.quorate.json" "what is left on h3"
assert_key value
