#!/usr/bin/env bash
# A wrong peer URL in the member list does not keep one apply from moving or adding members.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support members maintenance

# m3 never moves, so all requests go to it.
misdirect() {
  etcdctl_at "$(endpoint m3)" \
    member update "$(id_of "$1" m3)" --peer-urls="http://localhost:$unused_port"
}

# applies HOSTS: afterwards the member list has these hosts in its peer URLs, in the order of the names.
applies() {
  run_expect 0 quorate apply -auto-approve
  assert_eq "$(member_list m3 -w json | jq -r '.members | sort_by(.name)[].peerURLs[]' | cut -d/ -f3 | cut -d: -f1 | xargs)" "$1" "the hosts"
  run_expect 0 quorate plan -detailed-exitcode
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.6.18
use_members_spec entry 3.6.18 'verify = "hash"' 'moved = []'
# shellcheck disable=SC2016 # HCL
sed -i -e 's|//127.0.0.1:|//${var.address}:|' \
  -e 's/var\.address/contains(var.moved, each.key) ? "127.0.0.2" : "127.0.0.1"/' "$SPEC"/*.hcl
echo 'variable "moved" { type = list(string) }' >"$SPEC/moved.hcl"
applies "127.0.0.1 127.0.0.1 127.0.0.1"
unused_port=$("$TESTS/tools/free-ports" 1)

log "another member moves"
misdirect m1
set_variable moved '["m2"]'
applies "127.0.0.1 127.0.0.2 127.0.0.1"

log "it moves, and so does another"
misdirect m1
set_variable moved '["m1"]'
applies "127.0.0.2 127.0.0.1 127.0.0.1"

log "it moves, after a new member has joined"
misdirect m2
set_variable moved '["m1", "m2"]'
declare_members "m1 m2 m3 m4"
applies "127.0.0.2 127.0.0.2 127.0.0.1 127.0.0.1"
