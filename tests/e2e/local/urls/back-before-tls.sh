#!/usr/bin/env bash
# An upgrade is undone after TLS was enabled. The old version comes back, and TLS stays.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance certificates containers urls

old=3.5.37 new=3.6.18
"$TESTS/fixtures/release-dir" "$RELEASES" "$old" "$new"

use_process_spec back "release = \"$old\"" 'soak = "0s"' 'verify = "hash"' 'settings_policy = "rewrite"'
converge
ENDPOINTS=$(endpoints)
lab_etcdctl put before upgrade >/dev/null
run_expect 0 quorate backup
backup=$(quorate backup list -json | jq -r '.backups[0].id')
set_variable release "\"$new\""
set_variable settings '{ snapshot-count = "5000" }'
converge
run_expect 0 quorate cert init
declare_ca ca 'tls = "optional"'
converge
assert_contains "$(listed peerURLs)" https://

log "the rollback points have the old peer URLs, so the advice is a restore"
run_expect 1 quorate rollback -points -auto-approve
assert_contains "$ERR" "restore a backup instead"
set_variable release "\"$old\""
run_expect 0 quorate restore -auto-approve "$backup"
run_expect 0 quorate plan -detailed-exitcode
run_expect 0 lab_etcdctl endpoint health
assert_eq "$(listed peerURLs | tr , '\n' | cut -d: -f1 | sort -u)" https "the scheme of the peers"
assert_eq "$(lab_etcdctl get before --print-value-only)" upgrade "the key from before the upgrade"
