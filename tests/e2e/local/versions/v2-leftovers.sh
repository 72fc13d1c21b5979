#!/usr/bin/env bash
# Upgrades from 3.4.23 to 3.7.1 on an idle cluster that was created on 3.4 and has received health requests, so its logs
# contain entries that 3.6 and 3.7 cannot read. Without clearing them, the first upgraded member exits at startup and is
# rolled back. With clearing, every rung succeeds under a writing client, which loses nothing.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

snapshots() { find "$SPEC/members" -path '*/data/member/snap/*.snap' | wc -l; }
clearing() { jq -r 'select(.entry == "outcome" and .effect.effect == "take-raft-snapshots") | .result.result' "$(journal)"; }
cleared() { jq -c 'select(.entry == "outcome" and .effect.effect == "take-raft-snapshots") | .result.detail' "$(journal)"; }

# Custom knowledge that describes both hazards but does not clear them.
own_modules() {
  local rung own=$WORK/own
  cp -r "$REPO/modules" "$own"
  for rung in 3.5-3.6 3.6-3.7; do
    awk '/hazard "leftover-v2-entries/ { sub("hazard", "advisory"); print; print "    audience = \"all-clients\""; advisory = 1; next }
      !advisory || /^ *what *=/ || /^  }/ { print } /^  }/ { advisory = 0 }' \
      "$REPO/modules/etcd/rungs/$rung.hcl" >"$own/etcd/rungs/$rung.hcl"
  done
}
with_own_modules() {
  printf 'quorate {\n  modules = "%s"\n}\n' "$WORK/own" >"$SPEC/own.hcl"
  "$@"
  rm "$SPEC/own.hcl"
}

# fails_without VERSION WORD: checks that the first member exits at startup and is rolled back, and that the cause is
# named.
fails_without() {
  with_own_modules run_expect 1 quorate apply -auto-approve -var "release=$1"
  assert_contains "$OUT$ERR" "$2"
  assert_contains "$OUT$ERR" "For the fix, see quorate explain leftover-v2-entries-${1%.*}"
  assert_eq "$(jq -r 'select(.entry == "run-ended") | .ending.rolled_back != null' "$(journal)")" true "a member was rolled back"
  assert_eq "$(running | wc -l)" 3 "running members"
}

# cleared_by COUNT: checks that the last run made about COUNT no-ops, and that each member now has a raft snapshot.
cleared_by() {
  local no_ops
  no_ops=$(cleared | jq .no_ops)
  assert_at_most "$no_ops" "$(($1 + 2000))" "raft no-ops"
  assert_at_most "$(($1 - no_ops))" "$(($1 / 2))" "shortfall from $1 no-ops (other writes can replace some)"
  [[ $(snapshots) -ge 3 ]] || fail "raft snapshots: $(snapshots)"
}

created_on_3_4() {
  local v3 start_time=$SECONDS
  use_process_spec quiet 'soak = "0s"' 'verify = "hash"'
  apply 3.4.23
  put_data_v3
  v3=$(data_v3)
  send_health_requests
  run_expect 2 quorate plan -detailed-exitcode -var release=3.7.1
  assert_contains "$OUT" "3.4.23 -> 3.5.37 -> 3.6.18 -> 3.7.1"
  assert_contains "$OUT" "clears leftover-v2-entries-3.6"
  assert_contains "$OUT" "clears leftover-v2-entries-3.7"
  apply 3.5.37
  assert_output 0 "raft snapshots before clearing" snapshots
  log "3.6 without clearing"
  fails_without 3.6.18 "detected disallowed v2 WAL"
  at_version 3.5.37
  log "interrupted while clearing"
  in_background apply -auto-approve -var release=3.7.1 -until 3.6
  journal_reaches "$RUN" 1 "$(entry_of intent take-raft-snapshots)"
  kill -INT "$RUN"
  run_ended 130
  assert_eq "$(clearing)" left-off
  log "3.6 and 3.7 with clearing"
  start_writer quiet "$(endpoints)" --api v3
  start_time=$SECONDS
  run_expect 0 quorate apply -auto-approve -var release=3.7.1 -until 3.6
  note_done
  cleared_by 100000
  # The snapshots also cover the v2 entries that 3.5 wrote at startup.
  apply 3.7.1
  assert_eq "$(clearing)" skipped "clearing the log before 3.7"
  echo "note: 3.5.37 to 3.7.1 in $((SECONDS - start_time)) s"
  stop_writer quiet
  at_version 3.7.1
  assert_eq "$(data_v3)" "$v3" "v3 data"
}

plan_mentions() { has_text "$(quorate plan -var release=3.6.18)" "$1"; }

created_on_3_5() {
  local v3
  use_process_spec young 'soak = "0s"' 'verify = "hash"'
  apply 3.5.37
  put_data_v3
  v3=$(data_v3)
  send_health_requests
  log "a cluster created on 3.5 needs no no-ops, and its plan reports open watches"
  etcdctl3 watch data/1 >/dev/null 2>&1 &
  wait_for 20 "the plan counts the watch" plan_mentions "open watch streams (1 now)"
  pkill -P $!
  assert_eq "$(quorate plan -json -var release=3.6.18 | jq '.plan.rungs[0].steps[].action.no_ops // empty')" 0 "planned no-ops"
  apply 3.6.18
  assert_eq "$(clearing)" skipped
  assert_output 0 "raft snapshots" snapshots
  log "3.7 without clearing"
  fails_without 3.7.1 "unmarshal should never fail"
  at_version 3.6.18
  log "3.7 with clearing"
  apply 3.7.1
  cleared_by 10000
  at_version 3.7.1
  assert_eq "$(data_v3)" "$v3" "v3 data"
}

# with_v2_api CMD...: runs CMD while m1 temporarily serves the v2 API.
with_v2_api() {
  stop_manually m1
  printf '%s\n' --enable-v2=true >>"$SPEC/members/m1/args"
  start_manually m1
  wait_for 20 "m1 responds" responds m1
  "$@"
  run_expect 1 quorate plan -var release=3.6.18
  assert_contains "$OUT$ERR" v2-api-off
  stop_manually m1
  sed -i '$d' "$SPEC/members/m1/args"
  start_manually m1
  wait_for 20 "m1 responds" responds m1
}

put_v2() { curl -fsS -m 5 -o /dev/null -X PUT -d value=x "${@:2}" "$(endpoint m1)/v2/keys/$1"; }

# While a key with a TTL exists, the log keeps getting SYNC entries, so it no longer proves that other keys exist.
put_v2_beside_one_that_expires() {
  put_v2 for-now -d ttl=1
  sleep 2
  put_v2 left
}

# A v2 key that no API shows any more. The plan counts it, and one apply deletes it if the spec allows that.
with_v2_keys() {
  use_process_spec keys 'soak = "0s"' 'verify = "hash"' 'settings = { snapshot-count = "2000" }'
  apply 3.5.37
  with_v2_api put_v2 left
  refused 3.6.18 no-v2-content 'the members have 1 v2 key ("/left"), but do not serve the v2 API' 'settings = { enable-v2 = "true" }'
  start_writer keys "$(endpoints)" --api v3
  run_expect 0 quorate apply -auto-approve -var release=3.6.18 -var settings_policy=rewrite -var v2_content=delete
  stop_writer keys
  assert_contains "$OUT" "the members' data contains 1 v2 key (\"/left\"), which only the v2 API can delete"
  assert_contains "$OUT" "deleted 1 v2 key"
  at_version 3.6.18
}

# A key that the members' files did not reveal is found in the raft snapshot, before any member is stopped.
with_undetected_v2_keys() {
  local before
  use_process_spec unseen 'soak = "0s"' 'verify = "hash"' 'settings = { snapshot-count = "2000" }'
  apply 3.5.37
  with_v2_api put_v2_beside_one_that_expires
  before=$(running)
  run_expect 1 quorate apply -auto-approve -var release=3.6.18
  assert_contains "$OUT" "the v2 store still contains keys, users or roles"
  assert_eq "$(running)" "$before" "processes"
  assert_contains "$OUT" 'settings = { enable-v2 = "true" }'
  # Follow the hint: serve the keys again, then delete them.
  apply 3.5.37 -var settings_policy=rewrite -var 'settings={ snapshot-count = "2000", enable-v2 = "true" }'
  assert_contains "$(curl -fsS -m 5 "$(endpoint m2)/v2/keys/left")" '"value":"x"'
  run_expect 0 quorate apply -auto-approve -var release=3.6.18 -var settings_policy=rewrite -var v2_content=delete
  assert_contains "$OUT" "deleted 1 v2 key"
  at_version 3.6.18
}

# Keys that all members serve block the upgrade until the spec allows deleting them. They are then backed up and
# deleted.
v2_keys_deleted() {
  local member given=(-var release=3.6.18 -var settings_policy=rewrite -var v2_content=delete) runs
  use_process_spec given_up 'soak = "0s"' 'verify = "hash"' 'settings = { snapshot-count = "200" }'
  apply 3.5.37
  etcdctl3 put begun yes >/dev/null
  for member in m1 m2 m3; do
    stop_manually "$member"
    echo --enable-v2=true >>"$SPEC/members/$member/args"
    start_manually "$member"
    wait_for 20 "$member responds" responds "$member"
  done
  # Write enough for a raft snapshot, so that the later keys are only in the log.
  curl -fsS -m 60 -X PUT -d value=x "$(endpoint m1)/v2/keys/a%20dir/key?time=[1-210]" >/dev/null
  wait_for 20 "a raft snapshot" compgen -G "$SPEC/members/m1/data/member/snap/*.snap"
  # Listings hide names that start with _, which is where fleet stored all its units.
  curl -fsS -m 5 -o /dev/null -X PUT -d value=x "$(endpoint m1)/v2/keys/_coreos.com/fleet/job/a"
  # The log names a deleted hidden key, under a path that is no longer a directory.
  curl -fsS -m 5 -o /dev/null -X PUT -d value=x "$(endpoint m1)/v2/keys/key/_gone"
  curl -fsS -m 5 -o /dev/null -X DELETE "$(endpoint m1)/v2/keys/key?recursive=true"
  curl -fsS -m 5 -o /dev/null -X PUT -d value=x "$(endpoint m1)/v2/keys/key"
  # 3.6 also exits at startup on empty directories, users and roles. etcd creates the guest role itself.
  curl -fsS -m 5 -o /dev/null -X PUT -d dir=true "$(endpoint m1)/v2/keys/empty"
  curl -fsS -m 5 -o /dev/null -X PUT -H 'Content-Type: application/json' -d '{"user":"root","password":"x"}' "$(endpoint m1)/v2/auth/users/root"
  curl -fsS -m 5 -o /dev/null -X PUT "$(endpoint m1)/v2/auth/enable"
  curl -fsS -m 5 -o /dev/null -u root:x -X DELETE "$(endpoint m1)/v2/auth/enable"
  refused 3.6.18 no-v2-content "3 v2 keys, including hidden keys under /_coreos.com" \
    'directory "/empty", role "guest", user "root"' "v2-api-off"
  start_writer given_up "$(endpoints)" --api v3
  run_expect 0 quorate apply -auto-approve "${given[@]}"
  stop_writer given_up
  assert_contains "$OUT" "deleted 3 v2 keys"
  at_version 3.6.18
  run_expect 0 quorate plan -detailed-exitcode "${given[@]}"
  runs=("$SPEC"/.quorate/backups/*/manifest.json)
  assert_eq "$(jq '.v2 != null' "${runs[0]}")" true "the first backup has the keys"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.4.23 3.5.37 3.6.18 3.7.1
own_modules
if [[ $# -gt 0 ]]; then "$@" && exit; fi
created_on_3_5
"$TESTS/cluster/stop" "$SPEC"
log "v2 keys"
with_v2_keys
"$TESTS/cluster/stop" "$SPEC"
created_on_3_4
"$TESTS/cluster/stop" "$SPEC"
with_undetected_v2_keys
"$TESTS/cluster/stop" "$SPEC"
log "v2 keys that the spec allows deleting"
v2_keys_deleted
