#!/usr/bin/env bash
# A decision changes nothing until it is accepted by name, and one more command accepts all that a plan has.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support restore

version=3.4.23
"$TESTS/fixtures/release-dir" "$RELEASES" "$version"
use_process_spec other "release = \"$version\"" 'soak = "0s"' 'verify = "hash"'
run_expect 0 quorate apply -auto-approve
etcdctl3 put owner other
etcdctl_at "$(endpoint m1)" snapshot save "$WORK/other.db"
"$TESTS/cluster/stop" "$SPEC"

use_process_spec production "release = \"$version\"" 'soak = "0s"' 'verify = "hash"' 'settings = { enable-v2 = "true" }'
run_expect 0 quorate apply -auto-approve
etcdctl3 put owner production
put_data_v2 "$(endpoint m1)"
etcdctl_at "$(endpoint m1)" snapshot save "$WORK/own.db"
owner() { etcdctl3 get owner --print-value-only; }

log "neither -auto-approve nor another name accepts a decision"
before=$(running)
run_expect 1 quorate restore -auto-approve -accept=all "$WORK/other.db"
assert_contains "$ERR" "expected the name of one decision"
run_expect 1 quorate restore -auto-approve -accept=locks-go-back -json "$WORK/other.db"
assert_output "data-of-another-cluster v2-keys-not-in-backup" "the refusals" \
  jq -r 'select(.type == "refused") | [.refusals[].rule] | sort | join(" ")' "$WORK/OUT"
assert_output "false false" "the plan's decisions" \
  jq -r 'select(.type == "plan") | [.decisions[].accepted | tostring] | join(" ")' "$WORK/OUT"
run_expect 1 quorate restore -auto-approve "$WORK/other.db"
assert_contains "$ERR" "Nothing was changed."
command=$(grep -m 1 '^ *quorate .*-accept=' <<<"$ERR")
assert_output "$before" "the processes" running

log "at the prompt, yes is not enough"
answer() {
  printf '%s\n' "$@" | script -qc "$QUORATE -chdir=$SPEC restore $WORK/own.db; echo \$? >$WORK/status" /dev/null
  return "$(<"$WORK/status")"
}
run_expect 1 answer yes yes
assert_contains "$OUT" "Only 'v2-keys-not-in-backup' will be accepted"
assert_output "$before" "the processes" running
etcdctl3 put owner changed
run_expect 0 answer v2-keys-not-in-backup yes
assert_not_contains "$OUT" data-of-another-cluster
assert_output production "the key" owner
assert_output v2-keys-not-in-backup "what the journal records" jq -r 'select(.entry == "run-started") | .accepted[]' "$(journal)"

log "the command of the refusal goes ahead"
read -ra words <<<"$command"
run_expect 0 "$QUORATE" "${words[@]:1}"
assert_contains "$OUT" "Accepted:"
assert_output other "the key" owner
