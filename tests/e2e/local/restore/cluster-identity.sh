#!/usr/bin/env bash
# A rollback or restore never creates the wrong cluster: an empty one, a single-member one, or one whose members cannot
# find each other.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support interrupted restore
accept revisions-go-back

# refused_unchanged TEXT ARG...: checks that the command is refused with TEXT and that no member is stopped or started.
refused_unchanged() {
  local before
  before=$(running)
  run_expect 1 quorate "${@:2}" -auto-approve -var release=3.4.23
  assert_contains "$OUT$ERR" "$1"
  assert_output "$before" "processes after a refusal" running
}
all_respond() { for member in m1 m2 m3; do wait_for 20 "$member responds" responds "$member"; done; }
# ended_at_the_start ARG...: kills the run once the members have their new data. Their hosts then start them, and go
# down.
ended_at_the_start() {
  killed_at "$(entry_of outcome mark-replacement)" "$@" -auto-approve -var release=3.4.23
  start_all
  all_respond
  kill_all
}
unmount() { for member in "$@"; do mv "$SPEC/members/$member/data/member" "$WORK/$member.disk"; done; }
mount_again() { for member in "$@"; do mv "$WORK/$member.disk" "$SPEC/members/$member/data/member"; done; }

"$TESTS/fixtures/release-dir" "$RELEASES" 3.3.27 3.4.23
use_process_spec one 'soak = "0s"' 'verify = "hash"' 'settings = { enable-v2 = "true" }'
apply 3.3.27
put kept >/dev/null
put_data_v2 "$(endpoint m1)"
apply 3.4.23
backup_now 3.4.23

log "a member's peer URL differs from its rollback point"
IFS=', ' read -r id _ _ url _ < <(etcdctl3 member list | grep ' m1,')
etcdctl3 member update "$id" "--peer-urls=${url/127.0.0.1/localhost}" >/dev/null
all_respond
refused_unchanged "its peers would dial $url" rollback -points
etcdctl3 member update "$id" "--peer-urls=$url" >/dev/null
all_respond

log "a rollback is resumed with the disks unmounted"
ended_at_the_start 3 rollback -points
unmount m1 m2 m3
refused_unchanged "now there is no member data" rollback
mount_again m1 m2 m3
run_expect 0 quorate rollback -auto-approve -var release=3.4.23
has kept || fail "the key is missing"
assert_eq "$(jq '.result.detail.v2.keys? // empty | . > 0' "$(journal)")" true "whether v2 keys were compared"

log "a manual recovery left --force-new-cluster behind"
kill_all
echo --force-new-cluster >>"$SPEC/members/m1/args"
refused_unchanged no-forced-cluster restore "$BACKUP"
sed -i '$d' "$SPEC/members/m1/args"

log "a restore is resumed with the disks unmounted"
ended_at_the_start 2 restore "$BACKUP"
unmount m1 m2
# Start them as their units would, so that they form an empty cluster.
for member in m1 m2; do start_manually "$member"; done
for member in m1 m2; do wait_for 20 "$member responds" responds "$member"; done
refused_unchanged "now there is different data in $SPEC/members/m2/data" restore "$BACKUP"
for member in m1 m2; do stop_manually "$member" KILL && rm -r "$SPEC/members/$member/data/member"; done
mount_again m1 m2
restore 3.4.23
assert_no_file "$SPEC/members/m1/data/member/quorate-put-in-place"
has kept || fail "the key is missing"

log "all members are down, and the rollback points predate the restore"
kill_all
refused_unchanged "a restore has since changed the cluster ID" rollback -points -to=3.3.27
