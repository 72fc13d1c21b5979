#!/usr/bin/env bash
# With many keys, `HashKV` would make clients wait. No command asks a member for it, and different data is still found.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support members recover

# calls MEMBER METHOD: prints how often the member's process has been asked for it.
calls() { curl -fsS "$(endpoint "$1")/metrics" | awk -v method="\"$2\"" '/^grpc_server_started_total/ && index($0, method) { print $NF }'; }
none_was_hashed() { for member in m1 m2 m3; do assert_output 0 "hashes of $member" calls "$member" HashKV; done; }
backup_id() { basename "$(printf '%s\n' "$SPEC"/.quorate/backups/2* | tail -n 1)"; }

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
use_members_spec many 3.5.37 'keep = 1'
add_to_cluster 'drift { ignore = ["backup-recent"] }'
run_expect 0 quorate apply -auto-approve
ctl m1 put /app/config original >/dev/null
"$LOAD" fill "$(endpoint m1)" --prefix=/data/ --keys=60000 --value-size=50 --workers=2 >/dev/null
for member in m1 m2 m3; do
  stop_manually "$member"
  start_manually "$member"
  wait_for 30 "$member is back" ctl "$member" endpoint health
done
start_writer many "$(endpoints)" --api v3

log "drift compares the snapshots, and only once a day"
for _ in 1 2; do
  run_expect 0 quorate drift
  for member in m1 m2 m3; do assert_output 1 "snapshots of $member" calls "$member" Snapshot; done
done
run_expect 0 quorate plan -var release=3.6.18
run_expect 0 quorate backup
none_was_hashed

log "a member whose data differs is found by a run, before it stops any"
stop_manually m3
sed -i 's/original/modified/g' "$SPEC/members/m3/data/member/snap/db"
start_manually m3
wait_for 30 "m3 is back" ctl m3 endpoint health
before=$(running)
run_expect 1 quorate apply -auto-approve -var release=3.6.18
assert_contains "$OUT$ERR" "apply -replace=m3"
assert_eq "$(running)" "$before" "the processes"

log "status repeats that, and drift finds it without the record too"
for command in status drift; do
  run_expect 2 quorate "$command"
  assert_contains "$OUT" "m3 has different data from m1 and m2"
  rm "$SPEC/.quorate/maintenance/test/comparison.json"
done

log "a backup is not taken from that member, although it leads"
etcdctl_at "$(endpoints)" move-leader "$(id_of m3 m1)" >/dev/null
run_expect 0 quorate backup
assert_contains "$OUT$ERR" "m3 has other data than the rest"
assert_no_match "the backup has m3's data" -l modified "$SPEC/.quorate/backups/$(backup_id)/snapshot.db"
run_expect 0 quorate apply -auto-approve -replace=m3
assert_output original "the value on m3" ctl m3 get /app/config --consistency=s --print-value-only
run_expect 0 quorate drift
none_was_hashed

log "an upgrade"
run_expect 0 quorate apply -auto-approve -var release=3.6.18
at_version 3.6.18
none_was_hashed
stop_writer many

log "a restore relies on the test that the manifest records"
run_expect 0 quorate backup -var release=3.6.18
ctl m1 del --prefix /data/ >/dev/null
run_expect 0 quorate restore -auto-approve -skip-backup -var release=3.6.18 "$(backup_id)"
assert_contains "$OUT" "a test restore with the target version when it was taken"
assert_eq "$(ctl m2 get --prefix /data/ --limit 1 --keys-only -w json | jq .count)" 60000 "the restored keys"
