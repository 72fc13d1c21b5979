#!/usr/bin/env bash
# Swaps a member for a new one, with a pause in which clients can get the new endpoints.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support members

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
use_members_spec move 3.5.37 'verify = "hash"'
run_expect 0 quorate apply -auto-approve
declare_members "m2 m3 m4" m1

log "the plan begins with the endpoints"
run_expect 0 "$QUORATE" -chdir="$SPEC" plan
echo "$OUT"
first=$(sed '/+ member/,$d' <<<"$OUT" | tr -s ' \n' ' ')
assert_contains "$first" "clients lose $(endpoint m1)"
assert_contains "$first" "$(for member in m2 m3 m4; do endpoint "$member"; done | sort | paste -sd,)"
assert_contains "$first" 'hold_before = "remove"'

log "the run pauses after the addition"
run_expect 0 quorate apply -auto-approve -var hold_before=remove
assert_eq "$(member_list m1 | awk -F', ' '{ print $3 $6 }' | sort | xargs)" "m1false m2false m3false m4false" "member list"
responds m1

log "the next one removes the member"
run_expect 0 quorate apply -auto-approve -var hold_before=remove
has_voters m2 m3 m4
