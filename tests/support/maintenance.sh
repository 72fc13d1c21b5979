# shellcheck shell=bash
# Helpers for the tests of restart, defrag and small clusters. Source it after tests/support/lib.sh.

# set_variable NAME VALUE: sets a variable of the spec.
set_variable() {
  sed -i "/^$1 *=/d" "$SPEC/test.auto.hclvars"
  echo "$1 = $2" >>"$SPEC/test.auto.hclvars"
}

m1_etcdctl() { etcdctl_at "$(endpoint m1)" "$@"; }

put_megabyte() { head -c 1000000 /dev/zero | tr '\0' x | m1_etcdctl put "$1" >/dev/null; }

# Overwrites one key until its history fills a quota of a few megabytes.
fill_quota() {
  for _ in {1..100}; do
    put_megabyte filler 2>/dev/null || break
  done
  assert_contains "$(m1_etcdctl alarm list)" NOSPACE
}

assert_writable() {
  assert_no_output alarms m1_etcdctl alarm list
  m1_etcdctl put probe value >/dev/null
}

# members_of EFFECT: prints the members on which the newest run performed an effect or operation, in order.
members_of() {
  jq -r --arg name "$1" 'select(.entry == "outcome" and .result.result == "done")
    | .effect | select(.effect == $name or .operation.type == $name) | .member' "$(journal)" | xargs
}

# Checks that the newest run performed EFFECT on three members, and moved leadership only away from the last.
assert_leader_last() {
  local order
  order=$(members_of "$1")
  assert_eq "$(wc -w <<<"$order")" 3 "members in '$order'"
  assert_eq "$(members_of hand-over)" "${order##* }" "members that transferred leadership"
}

# kill_at ENTRY EFFECT ARG...: runs quorate, and kills it at the first such journal line.
kill_at() {
  in_background "${@:3}" -auto-approve
  journal_reaches "$RUN" 1 "$(entry_of "$1" "$2")"
  kill -KILL "$RUN"
  run_ended 137
  wait_for 30 "the host scripts have exited" scripts_exited
}

# declare_blocks: puts the blocks on standard input at the end of the cluster block, in place of those from the last call.
declare_blocks() {
  { sed '/^  # more blocks$/,$d; $d' "$SPEC/cluster.hcl" && echo '  # more blocks' && cat && echo '}'; } >"$WORK/spec.part"
  cat "$WORK/spec.part" >"$SPEC/cluster.hcl"
}

# briefly ARG...: runs quorate with its default output, as the how-to pages show it.
briefly() { "${IN_NET[@]}" "$QUORATE" -chdir="$SPEC" "$@"; }

size_of() { stat -c %s "$SPEC/members/$1/data/member/snap/db"; }
large_members() {
  local member size
  for member in m1 m2 m3; do
    size=$(size_of "$member") || return
    ((size < 4000000)) || echo "$member"
  done | xargs
}
# Freed pages count as free only after later transactions.
is_mostly_free() {
  m1_etcdctl put small value >/dev/null
  m1_etcdctl endpoint status --cluster -w json | jq -e 'all(.Status | .dbSizeInUse < .dbSize / 2)'
}
fragment() {
  for _ in {1..8}; do put_megabyte filler; done
  m1_etcdctl compact --physical "$(m1_etcdctl put kept first -w json | jq .header.revision)" >/dev/null
  wait_for 30 "most of each database is free" is_mostly_free
}
