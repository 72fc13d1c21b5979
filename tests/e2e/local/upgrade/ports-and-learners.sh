#!/usr/bin/env bash
# Members that respond differently from most: with HTTP on a separate port (listen-client-http-urls), and a learner,
# which serves few calls. Both are reported as healthy, and the former are upgraded normally.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

etcdctl() { etcdctl_at "$(endpoints)" "$@"; }
serves() { etcdctl_at "$(endpoint "$1")" get x --consistency=s >/dev/null 2>&1; }
reports_healthy() { quorate status -var release=3.5.37 >"$WORK/status" 2>&1; }

http_ports() {
  local ports member
  mapfile -t ports < <("$TESTS/tools/free-ports" 3)
  for member in m1 m2 m3; do
    stop_manually "$member"
    echo "--listen-client-http-urls=http://127.0.0.1:${ports[${member#m} - 1]}" >>"$SPEC/members/$member/args"
    start_manually "$member"
    wait_for 30 "$member is serving" serves "$member"
  done
  assert_fails "$CURL_REJECTED" "HTTP is still served on the client port" curl -fsS -m 10 "$(endpoint m1)/version"
  wait_for 30 "status reports all members healthy" reports_healthy
  assert_contains "$(cat "$WORK/status")" "3 of 3 voters up"
  run_expect 0 quorate plan -detailed-exitcode -var release=3.5.37
  run_expect 0 quorate apply -auto-approve -var release=3.6.18
  note_done "3.6.18: "
  run_expect 0 quorate status -var release=3.6.18
}

learner() {
  local id dir=$SPEC/members/m3 peer
  id=$(etcdctl member list | awk -F', ' '$3 == "m3" { print $1 }')
  peer=$(sed -n 's/^--initial-advertise-peer-urls=//p' "$dir/args")
  # etcd rejects membership changes just after a cluster starts.
  wait_for 30 "m3 is removed from the cluster" remove_member "$id"
  wait_for 20 "m3 has exited" m3_has_exited
  mv "$dir/data" "$WORK/data-of-m3"
  wait_for 30 "m3 is added as a learner" etcdctl member add m3 --learner --peer-urls="$peer"
  sed -i 's/^--initial-cluster-state=.*/--initial-cluster-state=existing/' "$dir/args"
  start_manually m3
  wait_for 30 "m3 is serving" serves m3
  wait_for 30 "m3 is a learner" is_learner
  run_expect 0 quorate status -json -var release=3.5.37
  assert_eq "$(json "$WORK/OUT" '.status.members[] | select(.name == "m3") | .unwell')" null "health of m3"
  run_expect 2 quorate drift -json -var release=3.5.37
  assert_eq "$(json "$WORK/OUT" '[.drift.findings[].check] | unique | join(" ")')" "no-learner options-unchanged" "drift"
  run_expect 1 quorate plan -var release=3.6.18
  assert_contains "$OUT$ERR" no-learner
  assert_not_contains "$OUT$ERR" member-answers
}
# A member that serves its own removal may stop before it answers, so the member list decides.
remove_member() {
  local members
  etcdctl member remove "$1" || true
  members=$(etcdctl member list) && [[ $members != *"$1"* ]]
}
m3_has_exited() { prints_nothing pid_of m3; }
is_learner() {
  quorate status -json -var release=3.5.37 >"$WORK/status" 2>&1 || true
  [[ $(json "$WORK/status" '.status.members[] | select(.name == "m3") | .role') == learner ]]
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
use_process_spec learner 'soak = "0s"' 'verify = "hash"'
apply 3.5.37
log "a learner"
learner
use_process_spec ports 'soak = "0s"' 'verify = "hash"'
apply 3.5.37
log "HTTP on a separate port"
http_ports
