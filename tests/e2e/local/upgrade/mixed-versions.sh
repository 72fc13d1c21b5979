#!/usr/bin/env bash
# Halfway through a rung, the first member runs the next version. No request from quorate may crash a member in that
# state, and quorate can finish the rung.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

# mixed NAME OLD NEW [VARIABLE...]: makes $SPEC a cluster at OLD whose m1 runs NEW.
mixed() {
  local name=$1 old=$2 new=$3
  use_process_spec "$name" 'soak = "0s"' "${@:4}"
  run_expect 0 quorate apply -auto-approve -var "release=$old"
  wait_for 20 "cluster version ${old%.*}" cluster_version "${old%.*}"
  # An empty database would block the upgrade to 3.5.
  etcdctl3 put begun yes >/dev/null
  stop_manually m1
  install -m 755 "$("$TESTS/fixtures/get" "$new")/etcd" "$SPEC/members/m1/etcd"
  # The next version removed this option.
  sed -i '/^--enable-v2/d' "$SPEC/members/m1/args"
  start_manually m1
  wait_for 20 "m1 is serving as $new" serves m1 "$new"
  BEFORE=$(running)
}

# Avoid /health, which writes to the raft log in some versions.
serves() { [[ $(curl -fsS -m 2 "$(endpoint "$1")/version" | text_field etcdserver) == "$2" ]]; }
cluster_version() { [[ $(curl -fsS -m 2 "$(endpoint m2)/version" | text_field etcdcluster) == "$1".* ]]; }

# all_live WHAT: checks that the same three processes are still running. Waiting for each to have a leader gives a bad
# log entry time to crash it.
all_live() {
  local member
  for member in m1 m2 m3; do
    wait_for 10 "$member has a leader after $1" follows_a_leader "$member"
  done
  assert_eq "$(running)" "$BEFORE" "processes after $1"
}
follows_a_leader() { curl -fsS -m 2 "$(endpoint "$1")/metrics" | grep -E '^etcd_server_has_leader 1'; }

# observed OLD NEW STATUS: runs plan, which must exit with STATUS, and backup.
observed() {
  local old=$1 new=$2
  run_expect "$3" quorate plan -detailed-exitcode -var "release=$new"
  all_live "plan"
  run_expect 0 quorate backup -var "release=$new"
  all_live "backup"
  echo "note: $old and $new: all members survived plan and backup"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.0.17 3.1.20 3.2.32 3.3.27 3.4.23 3.5.37 3.6.18
others=("3.5.37 3.6.18 2" "3.3.27 3.4.23 2" "3.0.17 3.1.20 2" "3.1.20 3.2.32 2" "3.2.32 3.3.27 2")
for rung in "3.4.23 3.5.37 2" "${others[@]}"; do
  read -r old new status <<<"$rung"
  log "$old and $new"
  mixed "at-$old" "$old" "$new"
  observed "$old" "$new" "$status"
  # With the gates of each step, in the mixed cluster.
  [[ $old != 3.4.23 ]] || apply "$new"
  "$TESTS/cluster/stop" "$SPEC"
done

# The machine goes down while versions are mixed, and plain processes do not restart on their own.
log "3.1.20 and 3.2.32, all down"
mixed down 3.1.20 3.2.32
put_data_v3
data=$(data_v3)
for member in m1 m2 m3; do stop_manually "$member" KILL; done
run_expect 2 quorate plan -detailed-exitcode -var release=3.2.32
assert_contains "$OUT" "members-of-two-minors"
run_expect 0 quorate apply -auto-approve -var release=3.2.32
serves m1 3.2.32 || fail "m1 was not restarted on its previous version"
serves m2 3.1.20 || fail "m2 was not restarted on its previous version"
apply 3.2.32
assert_eq "$(data_v3)" "$data" "data"
"$TESTS/cluster/stop" "$SPEC"

# A manual upgrade saved no binary for rollback, so quorate installs the release.
log "back to 3.1.20 after a manual upgrade to 3.2.32"
mixed back 3.1.20 3.2.32
put_data_v3
data=$(data_v3)
rm -rf "$SPEC/members/.quorate"
apply 3.1.20
assert_contains "$APPLIED" "etcd 3.1.20 was not kept on these hosts"
for member in m1 m2 m3; do serves "$member" 3.1.20 || fail "$member is not at 3.1.20"; done
assert_eq "$(data_v3)" "$data" "data"
"$TESTS/cluster/stop" "$SPEC"

log "3.5.37 with the v2 API, and 3.6.18"
mixed v2 3.5.37 3.6.18 'settings = { enable-v2 = "true" }'
run_expect 1 quorate plan -var release=3.6.18
all_live "plan"
