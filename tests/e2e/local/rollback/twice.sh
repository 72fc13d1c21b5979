#!/usr/bin/env bash
# A way back adapts an option to the older version. Later ways back must not take that edit for one of the upgrade.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support restore

old=3.5.37 new=3.6.18

runs_with() {
  local member
  for member in m1 m2 m3; do
    run_expect 0 grep -xF -- "$1" "$SPEC/members/$member/args"
  done
  at_version "$old"
}

"$TESTS/fixtures/release-dir" "$RELEASES" "$old" "$new"
use_process_spec twice 'soak = "0s"' 'verify = "hash"' 'settings_policy = "rewrite"'
apply "$old"
etcdctl3 put kept yes
for round in 1 2; do
  log "round $round"
  run_expect 0 quorate apply -auto-approve -var "release=$new"
  run_expect 0 quorate apply -auto-approve -var "release=$new" -var "settings={ snapshot-catchup-entries = \"${round}000\" }"
  run_expect 0 quorate rollback -points -auto-approve -var "release=$new"
  runs_with "--experimental-snapshot-catchup-entries=${round}000"
  backup_now "$old"
  run_expect 0 quorate restore -auto-approve -var "release=$old" "$BACKUP"
  runs_with "--experimental-snapshot-catchup-entries=${round}000"
done
