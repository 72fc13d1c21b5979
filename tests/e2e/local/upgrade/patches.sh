#!/usr/bin/env bash
# A patch release is upgraded and rolled back like a rung, and is installed first if the next rung requires it.
# suite: nightly
# needs: amd64
. "$(dirname "$0")/../../../prelude.sh"

versions() {
  for member in m1 m2 m3; do curl -fsS -m 2 "$(endpoint "$member")/version" | text_field etcdserver; done | sort -u | xargs
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.16 3.5.37 3.6.18
use_process_spec patches 'soak = "0s"' 'verify = "hash"' 'settings = { snapshot-count = "1000" }'
apply 3.5.16
etcdctl3 put begun yes >/dev/null
start_writer patches "$(endpoints)" --api v3

log "rollback while patch versions are mixed"
in_background apply -auto-approve -var release=3.5.37
journal_reaches "$RUN" 1 "$(entry_of outcome start)"
kill -INT "$RUN"
run_ended 130
assert_eq "$(versions)" "3.5.16 3.5.37" "versions after the interruption"
run_expect 0 quorate rollback -auto-approve -var release=3.5.37
at_version 3.5.16

log "the patch that 3.6 requires is installed first"
run_expect 2 quorate plan -detailed-exitcode -var release=3.6.18
assert_contains "$OUT" "3.5.16 -> 3.5.37"
run_expect 0 quorate apply -auto-approve -var release=3.6.18
note_done "3.5.16 -> 3.5.37 -> 3.6.18: "
at_version 3.6.18
stop_writer patches
assert_no_changes 3.6.18
