#!/usr/bin/env bash
# Tests each rung separately, under a writing client: upgrade one member and roll back, upgrade two and roll back from
# the pause, then upgrade all.
#
# 2.3 -> 3.0 has its own test, because it has no binary rollback. The knowledge tests (e2e/local/rust/etcd.sh) check
# that an old binary rejects data that the new one wrote.
# suite: nightly rung 2.1.1 2.2.5 v2
# suite: nightly rung 2.2.5 2.3.8 v2
# suite: nightly rung 3.0.17 3.1.20 v3
# suite: nightly rung 3.1.20 3.2.32 v3
# suite: nightly rung 3.2.32 3.3.27 v3
# suite: nightly rung 3.3.27 3.4.23 v3
# suite: nightly rung 3.4.23 3.5.37 v3
# suite: nightly rung 3.5.37 3.6.18 v3
# suite: nightly rung 3.6.18 3.7.5 v3
# suite: nightly rung 3.7.5 3.8.0-alpha.0 v3
# suite: nightly nothing_written
# suite: nightly marked_as_removed
. "$(dirname "$0")/../../../prelude.sh"
use_support rollback

# Prints how many members run each version, such as `2 3.1.20, 1 3.2.32`.
running_versions() {
  local member
  for member in m1 m2 m3; do curl -fsS -m 2 "$(endpoint "$member")/version" | text_field etcdserver; done |
    sort | uniq -c | awk '{ printf "%s%s %s", sep, $1, $2; sep = ", " }'
}

# back FROM TO NUMBER COMMAND...: checks that NUMBER members run TO, and rolls them back with COMMAND.
back() {
  assert_eq "$(running_versions)" "$(printf '%s\n%s\n' "$((3 - $3)) $1" "$3 $2" | awk '{ printf "%s%s", sep, $0; sep = ", " }')" "versions before the rollback"
  run_expect 0 quorate "${@:4}" -auto-approve
  at_version "$1"
}

rung() {
  local from=$1 to=$2 api=$3 writer=r${1//./}
  log "$from -> $to"
  use_process_spec "$writer" 'soak = "0s"' 'verify = "hash"' 'v2_settle = "0s"' 'settings = { snapshot-count = "2000" }'
  apply "$from"
  if [[ $to == *-* ]]; then
    run_expect 1 quorate plan -var "release=$to"
    assert_contains "$OUT$ERR" 'pre_releases = "allow"'
    echo 'pre_releases = "allow"' >>"$SPEC/test.auto.hclvars"
  fi
  "put_data_$api" "$(endpoint m1)"
  start_writer "$writer" "$(endpoints)" --api "$api"

  in_background apply -auto-approve -var "release=$to"
  journal_reaches "$RUN" 1 "$(entry_of intent stop)"
  kill -INT "$RUN"
  run_ended 130
  back "$from" "$to" 1 rollback -var "release=$to"

  run_expect 0 quorate apply -auto-approve -var "release=$to" -var hold_before=no-return
  # Declaring the previous version also rolls back.
  back "$from" "$to" 2 apply -var "release=$from"

  apply "$to"
  at_version "$to"
  # 3.8 has only pre-releases, so its downgrade is tested here too.
  if [[ $to == *-* ]]; then
    apply "$from"
    at_version "$from"
  fi
  stop_writer "$writer"
  assert_same_data "$api"
  "$TESTS/cluster/stop" "$SPEC"
}

# wrote_first HAZARD: checks that the last run put one key and deleted it again.
wrote_first() {
  assert_eq "$(jq -r '.rungs[].steps[].action | select(.type == "first-write").hazard' "$(dirname "$(journal)")/plan.json")" "$1" "the hazard"
  assert_eq "$(jq -r 'select(.entry == "outcome" and .effect.effect == "first-write").result.detail.revision' "$(journal)")" 3 "revision"
  assert_no_output "keys" etcdctl3 get --prefix '' --keys-only
}

# 3.5 treats members as removed if it replays the whole log into a database that was never written. 3.1.17 and later
# panic if a raft snapshot is ahead of such a database.
nothing_written() {
  log "nothing written before 3.5"
  use_process_spec unwritten 'soak = "0s"' 'verify = "hash"'
  apply 3.4.23
  apply 3.5.37
  wrote_first members-taken-for-removed
  assert_no_match "members were treated as removed" -h "Removing zombie member" "$SPEC"/members/*/log
  "$TESTS/cluster/stop" "$SPEC"

  log "only v2 keys before 3.1"
  local i
  use_process_spec onlyv2 'soak = "0s"' 'verify = "hash"' 'v2_settle = "0s"' 'settings = { snapshot-count = "40" }'
  # Each quorum read adds a log entry in 3.0, and the backup needs a gap between two raft snapshots.
  sed -i 's/^  rollout {/&\n    availability = "off"/' "$SPEC/cluster.hcl"
  apply 3.0.17
  put_data_v2 "$(endpoint m1)"
  for ((i = 0; i < 40; i++)); do curl -fsS -m 5 -o /dev/null -X PUT -d value=$i "$(endpoint m1)/v2/keys/data/last"; done
  apply 3.1.20
  wrote_first v2-only-data-3.1
  assert_same_data v2
  "$TESTS/cluster/stop" "$SPEC"
}

cluster_version_is() {
  local member
  [[ $(for member in m1 m2 m3; do curl -fsS -m 2 "$(endpoint "$member")/version" | text_field etcdcluster; done | sort -u) == "$1" ]]
}

# If that has already happened, the backup detects it before any member is stopped for 3.6.
marked_as_removed() {
  local member release
  log "members that the database marks as removed"
  use_process_spec removed 'soak = "0s"' 'settings = { snapshot-count = "2000" }'
  apply 3.4.23
  release=$("$TESTS/fixtures/get" 3.5.37)
  for member in m1 m2 m3; do
    stop_manually "$member"
    cp --remove-destination "$release/etcd" "$SPEC/members/$member/etcd"
    start_manually "$member"
    wait_for 30 "$member responds" responds "$member"
  done
  wait_for 30 "the cluster is at 3.5" cluster_version_is 3.5.0
  etcdctl3 put written too-late >/dev/null
  run_expect 1 quorate apply -auto-approve -var release=3.6.18
  assert_contains "$OUT" "marks current members as removed"
  assert_no_output "members stopped" jq -r 'select(.entry == "intent" and .effect.operation.type == "stop") | .effect.member' "$(journal)"
  at_version 3.5.37
  "$TESTS/cluster/stop" "$SPEC"
}

if [[ $1 == rung ]]; then
  "$TESTS/fixtures/release-dir" "$RELEASES" "$2" "$3"
else
  "$TESTS/fixtures/release-dir" "$RELEASES" 3.0.17 3.1.20 3.4.23 3.5.37 3.6.18
fi
"$@"
