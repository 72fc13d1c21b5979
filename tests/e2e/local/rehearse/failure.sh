#!/usr/bin/env bash
# A rehearsal fails if the check needs the v3alpha gateway, which 3.4 removed, and a later plan reports that.
# suite: nightly
# needs: namespaces
. "$(dirname "$0")/../../../prelude.sh"
use_support rehearse

"$TESTS/fixtures/release-dir" "$RELEASES" 3.3.27 3.4.23
use_process_spec failure 'release = "3.3.27"' 'soak = "0s"' 'verify = "hash"'
on_exit remove_kept_clones
run_expect 0 quorate apply -auto-approve
write_check <<'CHECK'
for url in $(echo "$ETCDCTL_ENDPOINTS" | tr , ' '); do
  curl -fsS -d '{"key": "YQ=="}' "$url/v3alpha/kv/range"
done
CHECK

run_expect 2 quorate rehearse -var release=3.4.23 -check=./smoke-test
assert_contains "$OUT" "404"
assert_contains "$OUT" 'Rehearsal of 3.3.27 -> 3.4.23 failed at "check with mixed versions"'
assert_no_clone
at_version 3.3.27
run_expect 0 quorate plan -var release=3.4.23
assert_contains "$OUT" 'failed at "check with mixed versions"'

log "a check that hangs"
run_expect 2 quorate rehearse -json -var release=3.4.23 -check='sleep 600' -check-timeout=1s
assert_phases restore check-before
assert_contains "$(result '.phases[-1].failure')" "did not finish within 1s"
assert_no_clone

log "a change that the clone cannot have is no pass"
only_omitted=(-var 'settings={ log-output = "stderr" }' -var settings_policy=rewrite)
run_expect 1 quorate rehearse "${only_omitted[@]}" -keep
assert_contains "$ERR" "nothing was rehearsed"
assert_no_clone
run_expect 2 quorate plan "${only_omitted[@]}" -detailed-exitcode
assert_not_contains "$OUT" Rehearsal

log "a pass without a change says so"
run_expect 0 quorate rehearse
assert_contains "$OUT" "The spec declares no change"
