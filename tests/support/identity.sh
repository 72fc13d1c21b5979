# Helpers for tests with several clusters of one member each. Source tests/support/lib.sh first.
# shellcheck shell=bash

IDENTITY_VERSION=3.5.37
STORE=$WORK/store

# declare_cluster DIR NAME: sets $SPEC to the spec of a new cluster, which keeps its backups in $STORE.
declare_cluster() {
  use_process_spec "$1" "release = \"$IDENTITY_VERSION\"" 'members = ["m1"]' 'allow_downtime = true' 'verify = "hash"' \
    'soak = "0s"' 'keep = 1'
  sed -i -e "s/^cluster \"test\"/cluster \"$2\"/" -e "s|dir = \"members\"|dir = \"$SPEC/members\"|" \
    -e "s|^  backup {|&\n    to = \"$STORE\"|" "$SPEC/cluster.hcl"
}

# create_cluster DIR NAME [OPTION...]: also creates it, with the key `owner` set to DIR.
create_cluster() {
  declare_cluster "$1" "$2"
  run_expect 0 quorate apply -auto-approve "${@:3}"
  m1 put owner "$1" >/dev/null
}

# check_out FROM DIR: sets $SPEC to a copy of a spec, without its state.
check_out() {
  SPEC=$WORK/$2
  mkdir -p "$SPEC"
  cp "$WORK/$1"/*.hcl "$WORK/$1"/*.hclvars "$SPEC/"
}

m1() { "$("$TESTS/fixtures/get" "$IDENTITY_VERSION")/etcdctl" --endpoints "$(endpoint m1)" "$@"; }
owner() { m1 get owner --print-value-only; }
cluster_id() { m1 endpoint status -w fields | sed -n 's/^"ClusterID" : //p' | xargs -r printf '%x\n'; }
identity() { run_expect 0 quorate status -json && json "$WORK/OUT" .status.identity; }
pin() { sed -i "s/^cluster .*/&\n  identity = \"$1\"/" "$SPEC/cluster.hcl"; }
back_up() { run_expect 0 quorate backup && basename "$(dirname "$(journal)")"; }

start_empty() {
  stop_manually m1
  mv "$SPEC/members/m1/data/member" "$(mktemp -d -p "$WORK")"
  start_manually m1
  wait_for 20 "m1 serves again" responds m1
}

# refuses RULE COMMAND...: checks that the command is refused with this rule.
refuses() {
  run_expect 1 quorate "${@:2}"
  assert_contains "$OUT$ERR" "($1)"
}

# at DIR CMD...: runs a helper with the spec in that directory.
at() { SPEC=$WORK/$1 "${@:2}"; }

# record_until_now DIR: starts a recorder, and waits until the cluster's own log has its revision. Needs support/follow.sh.
record_until_now() {
  at "$1" start_service "$1" -follow
  wait_for 60 "the log of $1 has a base" grep -q "is verified" "$WORK/$1.log"
  await_log "$1"
}
await_log() {
  local revision
  revision=$(at "$1" m1 get owner -w json | jq .header.revision)
  wait_for 120 "the log of $1 has revision $revision" at "$1" has_ranges "last.last_revision == $revision"
}

# list_files DIR...: prints the name, size and time of everything in them.
list_files() { find "$@" -printf '%p %s %T@\n' | sort; }
