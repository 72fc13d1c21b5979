#!/usr/bin/env bash
# Replacing the last member on the old minor version completes the upgrade, and the plan says so beforehand.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
use_process_spec mixed 'release = "3.5.37"' 'soak = "0s"' 'verify = "hash"'
run_expect 0 quorate apply -auto-approve
set_variable release '"3.6.18"'
run_expect 0 quorate apply -auto-approve -var hold_before=no-return
for member in m1 m2 m3; do
  if [[ $(curl -fsS -m 2 "$(endpoint "$member")/version" | text_field etcdserver) == 3.5.37 ]]; then old=$member; fi
done

run_expect 0 quorate plan "-replace=$old"
assert_contains "$OUT" "point of no return: no member on 3.5 stays"
run_expect 0 quorate apply -auto-approve "-replace=$old"
at_version 3.6.18
