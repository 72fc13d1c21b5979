#!/usr/bin/env bash
# Raft counts three of five members, so a majority of the five can lack a write. No correction lets such a majority elect a leader.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance members voters

port_of() { sed -n "s/^ports = .*$1 = \([0-9]*\).*/\1/p" "$SPEC/test.auto.hclvars"; }

# add_by_hand MEMBER: adds a copy of m1's configuration, without the raft snapshots that quorate would force.
add_by_hand() {
  local dir=$SPEC/members/$1 list
  wait_for 30 "$1 is added" m1_etcdctl member add "$1" "--peer-urls=http://127.0.0.1:$(port_of "$1_peer")"
  list=$(member_list m1 | awk -F ', ' -v new="$1" '{ print ($3 ? $3 : new) "=" $4 }' | paste -sd ,)
  mkdir "$dir"
  find "$SPEC/members/m1" -mindepth 1 -maxdepth 1 ! -name 'data*' ! -name log ! -name pid -exec cp -a -t "$dir" {} +
  sed -i -e "/^--initial-cluster\(-state\)\?=/d; s/\bm1\b/$1/g" \
    -e "s/:$(port_of m1_peer)/:$(port_of "$1_peer")/; s/:$(port_of m1_client)/:$(port_of "$1_client")/" "$dir/args"
  printf '%s\n' "--initial-cluster=$list" --initial-cluster-state=existing >>"$dir/args"
  start_manually "$1"
  wait_for 30 "$1 is healthy" responds "$1"
}

create_for_replay grown
fill_first_batch
add_by_hand m4
add_by_hand m5
declare_members "m1 m2 m3 m4 m5"
restart_by_hand m4 m5 m1 m2 m3 m1 m2 m3
lead m1
assert_eq "$(raft_voters_of m1 | wc -w)" 3 "the voters of m1"
kill_member m3
wait_for 30 "a write by m1 and m2" m1_etcdctl put written by-two

run_expect 2 quorate status -json
assert_eq "$(jq -c '.status | [.quorum.held, (.causes[0].cures[0].steps[0] | .action, .members)]' <<<"$OUT")" '[true,"stop",["m4","m5"]]'
run_expect 1 quorate restart -correct-voters -auto-approve
assert_contains "$OUT$ERR" "raft has committed writes without m4 and m5"

kill_member m4
kill_member m5
run_expect 0 quorate restart -correct-voters -auto-approve
run_expect 0 quorate apply -auto-approve
for member in m1 m2 m3 m4 m5; do
  value=$(etcdctl_at "$(endpoint "$member")" get written --print-value-only)
  assert_eq "$value" by-two "the value on $member"
done
assert_raft_has_listed_voters
run_expect 0 quorate status
