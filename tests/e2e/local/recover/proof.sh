#!/usr/bin/env bash
# Recovers plain processes whose newest member is damaged, or cannot bind its port, or whose data was moved aside.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support members recover

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
use_members_spec proof 3.5.37 'verify = "hash"'
run_expect 0 quorate apply -auto-approve

has_key() { [[ $(ctl "$1" get key --consistency=s --print-value-only) == "$2" ]]; }
put_everywhere() {
  local member
  wait_for 20 "a write" ctl m1 put key "$1"
  for member in m1 m2 m3; do wait_for 20 "$member has the write" has_key "$member" "$1"; done
}
stop_all() {
  local member
  for member in m1 m2 m3; do stop_manually "$member" KILL; done
}
data_of() { (cd "$SPEC/members/$1/data" && find member -type f ! -name '*.tmp' -exec cksum {} + | sort -k 3); }
truncate_database() { truncate -s 8192 "$SPEC/members/$1/data/member/snap/db"; }

log "a forced start that fails is undone"
put_everywhere first
stop_all
truncate_database m1
start_manually m3
port=$(sed -n 's/^ports = .*m2_peer = \([0-9]*\).*/\1/p' "$SPEC/test.auto.hclvars")
python3 -m http.server --bind 127.0.0.1 --directory "$WORK" "$port" >/dev/null 2>&1 &
squatter=$!
on_exit stop_child "$squatter"
wait_for 20 "the port is taken" curl -fso /dev/null "http://127.0.0.1:$port/"
before=$(data_of m1 && data_of m2)
run_expect 1 quorate recover -from=m2 -auto-approve -accept=quorum-has-data
assert_contains "$OUT$ERR" "address already in use"
assert_contains "$OUT$ERR" "keep their data, and m3 started again"
assert_eq "$(data_of m1 && data_of m2)" "$before" "the data of m1 and m2"
assert_eq "$(running | awk -F/ '{ print $(NF - 1) }' | xargs)" m3 "running members"
stop_child "$squatter"

log "a damaged member is not the survivor"
stop_manually m3 KILL
run_expect 1 quorate recover -from=m1 -auto-approve
assert_contains "$OUT$ERR" "cannot recover from m1"
assert_eq "$(data_of m1 && data_of m2)" "$before" "the data of m1 and m2"
run_expect 0 quorate recover -auto-approve -accept=quorum-has-data
assert_contains "$OUT" "recover from m2"
is_recovered key first
assert_no_output "what the trial starts left" find "$SPEC/members" -name '*.quorate-trial-*'

log "without a network namespace, the data is checked in place"
put_everywhere second
stop_all
truncate_database m1
wal=$(echo "$SPEC"/members/m2/data/member/wal/*.wal)
printf '#' | dd of="$wal" bs=1 seek="$(grep -abo -m 1 second "$wal" | sed -n '1s/:.*//p')" conv=notrunc status=none
mkdir "$WORK/bin"
ln -s "$(type -P false)" "$WORK/bin/unshare"
PATH=$WORK/bin:$PATH run_expect 1 quorate recover -from=m2 -auto-approve
assert_contains "$OUT$ERR" "cannot recover from m2"
PATH=$WORK/bin:$PATH run_expect 0 quorate recover -auto-approve
assert_contains "$OUT" "m3: its data was only checked in place"
is_recovered key second

log "-from finds data that an earlier run moved aside"
put_everywhere third
stop_manually m1
run_expect 0 quorate apply -auto-approve -replace=m1
lose_data m1 m2 m3
run_expect 1 quorate recover -auto-approve
assert_contains "$OUT$ERR" "recover -from=m1"
run_expect 0 quorate recover -from=m1 -auto-approve
is_recovered key third
