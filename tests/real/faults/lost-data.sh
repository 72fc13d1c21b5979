#!/usr/bin/env bash
# Data that is gone while all members are down, as of disks that were not mounted:
# no new, empty cluster takes the place of the old one, whoever has seen it serve.
# And members of two versions that are all down: started, and told what goes on.
# shellcheck source=tests/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../lib.sh"
# shellcheck source=tests/specs/lib.sh
. "$TESTS/specs/lib.sh"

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

say "the data of one, and a plan that was saved before"
set_aside m1
run_expect 1 quorate apply "$WORK/start.plan"
assert_contains "$ERR" "m1: data in it was yes, is no"
assert_eq "$(running)" "" "processes"

say "the data of all members"
set_aside m2 m3
run_expect 1 quorate apply "$WORK/start.plan"
refused 3.1.20 created-once "tell that this cluster has served"
# Also where nothing is left of that but a run that cannot be read.
cp "$(journal)" "$WORK/journal"
sed -i '3s/.*/}{/' "$(journal)"
rm "$SPEC/.quorate/runs/served-test"
refused 3.1.20 created-once "cannot be read may tell that this cluster has served"
cp "$WORK/journal" "$(journal)"

say "the data of two, and a creation of which nobody has seen the end"
bring_back m3
# As the journal is where quorate was killed when it had told the members to start.
run=$(journal)
sed -i '/"entry":"outcome".*"effect":"start-together"/,$d' "$run"
refused 3.1.20 member-found "while others have data"

say "all of it is there again"
bring_back m1 m2
apply 3.1.20
assert_eq "$(data_v3)" "$written" "data"

say "a newer binary in the place of each, put there by somebody else"
stop_all
release=$("$TESTS/fixtures/get" 3.2.32)
for member in m1 m2 m3; do
  mv "$members/$member/etcd" "$WORK/etcd-$member"
  cp --remove-destination "$release/etcd" "$members/$member/etcd"
done
refused 3.2.32 binary-of-the-data "has the data of a cluster at 3.1"
for member in m1 m2 m3; do mv "$WORK/etcd-$member" "$members/$member/etcd"; done

say "no log"
for member in m1 m2 m3; do
  mv "$members/$member/data/member/wal" "$WORK/wal-$member"
  mkdir "$members/$member/data/member/wal"
done
refused 3.1.20 log-there "m2 has data in"
for member in m1 m2 m3; do
  rmdir "$members/$member/data/member/wal"
  mv "$WORK/wal-$member" "$members/$member/data/member/wal"
done

say "an option of a recovery"
cp "$members/m1/args" "$WORK/args"
echo --force-new-cluster >>"$members/m1/args"
refused 3.1.20 no-forced-cluster "take force-new-cluster out of its configuration"
cp "$WORK/args" "$members/m1/args"

say "neither data nor a state"
set_aside m1 m2 m3
mv "$SPEC/.quorate" "$WORK/state"
refused 3.1.20 created-once "tells that they never served"
rm -r "$SPEC/.quorate"
mv "$WORK/state" "$SPEC/.quorate"
bring_back m1 m2 m3
apply 3.1.20
assert_eq "$(data_v3)" "$written" "data"

say "two of three upgraded, and all down"
run_expect 0 quorate apply -auto-approve -var release=3.2.32
assert_contains "$OUT" "Paused after"
stop_all
run_expect 1 quorate rollback -auto-approve -var release=3.2.32
assert_contains "$OUT$ERR" "starts the members as they are"
run_expect 0 quorate apply -auto-approve -var release=3.2.32
assert_contains "$OUT" "cluster test is started."
assert_contains "$OUT" "to reach 3.2.32, which the spec declares"
run_expect 0 quorate rollback -auto-approve -var release=3.2.32
nothing_left 3.1.20
assert_eq "$(data_v3)" "$written" "data"
