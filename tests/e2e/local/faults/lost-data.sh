#!/usr/bin/env bash
# Data disappears while all members are down, as with unmounted disks. A new, empty cluster never replaces the old one,
# whichever record shows that it has served. Also, members on two versions that are all down are started, and the output
# gives the next step.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

members=$WORK/lost/members
stop_all() { "$TESTS/cluster/stop" "$SPEC"; }
set_aside() { for member in "$@"; do mv "$members/$member/data" "$members/$member/aside"; done; }
bring_back() { for member in "$@"; do mv "$members/$member/aside" "$members/$member/data"; done; }

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
use_process_spec lost 'soak = "0s"' 'verify = "hash"' 'hold_before = "no-return"'
apply 3.1.20
put_data_v3
written=$(data_v3)
stop_all
run_expect 0 quorate plan "-out=$WORK/start.plan" -var release=3.1.20

log "one member's data is missing, with a plan saved earlier"
set_aside m1
run_expect 1 quorate apply "$WORK/start.plan"
assert_contains "$ERR" "m1: data present was yes, is now no"
assert_no_output "processes" running

log "all members' data is missing"
set_aside m2 m3
run_expect 1 quorate apply "$WORK/start.plan"
refused 3.1.20 created-once "show that this cluster has served"
# Also when the only remaining evidence is an unreadable journal.
cp "$(journal)" "$WORK/journal"
sed -i '3s/.*/}{/' "$(journal)"
rm "$SPEC/.quorate/runs/served-test"
refused 3.1.20 created-once "is unreadable, so this cluster may have served"
cp "$WORK/journal" "$(journal)"

log "two members' data is missing, and the creation's outcome is unknown"
bring_back m3
# Truncate the journal as if quorate was killed right after starting the members.
run=$(journal)
sed -i '/"entry":"outcome".*"effect":"start-together"/,$d' "$run"
refused 3.1.20 member-found "other members have data"

log "all data is back"
bring_back m1 m2
apply 3.1.20
assert_eq "$(data_v3)" "$written" "data"

log "every binary was replaced externally by a newer one"
stop_all
release=$("$TESTS/fixtures/get" 3.2.32)
for member in m1 m2 m3; do
  mv "$members/$member/etcd" "$WORK/etcd-$member"
  cp --remove-destination "$release/etcd" "$members/$member/etcd"
done
refused 3.2.32 binary-of-the-data "has data from cluster version 3.1"
for member in m1 m2 m3; do mv "$WORK/etcd-$member" "$members/$member/etcd"; done

log "no WAL"
for member in m1 m2 m3; do
  mv "$members/$member/data/member/wal" "$WORK/wal-$member"
  mkdir "$members/$member/data/member/wal"
done
refused 3.1.20 log-there "m2 has data in"
for member in m1 m2 m3; do
  rmdir "$members/$member/data/member/wal"
  mv "$WORK/wal-$member" "$members/$member/data/member/wal"
done

log "a disaster recovery flag"
cp "$members/m1/args" "$WORK/args"
echo --force-new-cluster >>"$members/m1/args"
refused 3.1.20 no-forced-cluster "remove force-new-cluster from its configuration"
cp "$WORK/args" "$members/m1/args"

log "no data and no state directory"
set_aside m1 m2 m3
mv "$SPEC/.quorate" "$WORK/state"
refused 3.1.20 created-once "shows that they never served"
rm -r "$SPEC/.quorate"
mv "$WORK/state" "$SPEC/.quorate"
bring_back m1 m2 m3
apply 3.1.20
assert_eq "$(data_v3)" "$written" "data"

log "two of three upgraded, and all down"
run_expect 0 quorate apply -auto-approve -var release=3.2.32
assert_contains "$OUT" "Paused after"
stop_all
run_expect 1 quorate rollback -auto-approve -var release=3.2.32
assert_contains "$OUT$ERR" "start the members unchanged"
run_expect 0 quorate apply -auto-approve -var release=3.2.32
assert_contains "$OUT" "cluster test is started."
assert_contains "$OUT" "to reach 3.2.32, which the spec declares"
run_expect 0 quorate rollback -auto-approve -var release=3.2.32
assert_no_changes 3.1.20
assert_eq "$(data_v3)" "$written" "data"
