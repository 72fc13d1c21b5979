#!/usr/bin/env bash
# The upper end of the ladder on real hosts over SSH, on a cluster that somebody else
# installed with 3.4.23: up to 3.7.1, down to 3.5.33, and up again, each by one apply.
# A client writes all the way, and loses nothing.
# runs: first
# shellcheck source=tests/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../lib.sh"
# shellcheck source=tests/specs/lib.sh
. "$TESTS/specs/lib.sh"

# way VERSION RUNGS: by one apply, each rung a run of its own.
way() {
  local before
  say "$1"
  before=$(journals)
  apply "$1"
  assert_eq "$(($(journals) - before))" "$2" "runs to $1"
  lab_at_version "$1"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.33 3.6.14 3.7.1
start_lab 3
# Few entries between two raft snapshots: few no-ops until the logs hold nothing of the v2 store.
lab_etcd 3.4.23 --set snapshot-count=2000
# Each of these questions leaves an entry in the log that 3.6 does not read.
for _ in 1 2 3 4 5; do
  for url in ${ENDPOINTS//,/ }; do "${IN_NET[@]}" curl -fsS -m 2 -o /dev/null "$url/health"; done
done
use_lab_spec ladder adopt 'soak = "0s"' 'verify = "hash"'
start_writer ladder "$ENDPOINTS" --api v3
way 3.7.1 3
way 3.5.33 2
way 3.7.1 2
stop_writer ladder
