#!/usr/bin/env bash
# Covers the newest versions on lab hosts over SSH. An adopted 3.4.23 cluster is upgraded to 3.7.5, and downgraded to 3.5.37: once
# cut short by -until, and once in one apply. A client writes throughout and loses nothing.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

# reach_version VERSION RUNGS: reaches VERSION in one apply, with one run per rung.
reach_version() {
  local before
  log "$1"
  before=$(journals)
  apply "$1"
  assert_eq "$(($(journals) - before))" "$2" "runs to $1"
  lab_at_version "$1"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18 3.7.5
start_lab 3
# A low snapshot count means fewer no-ops before the logs are free of v2 entries.
lab_etcd 3.4.23 --set snapshot-count=2000
# Each health request leaves a log entry that 3.6 cannot read.
for _ in 1 2 3 4 5; do
  for url in ${ENDPOINTS//,/ }; do "${IN_NET[@]}" curl -fsS -m 2 -o /dev/null "$url/health"; done
done
use_lab_spec rungs adopt 'soak = "0s"' 'verify = "hash"'
start_writer rungs "$ENDPOINTS" --api v3
reach_version 3.7.5 3
run_expect 0 quorate apply -auto-approve -var release=3.5.37 -until=3.6
lab_at_version 3.6.18
reach_version 3.7.5 1
reach_version 3.5.37 2
reach_version 3.7.5 2
stop_writer rungs
