#!/usr/bin/env bash
# A rebuild or a drill that is killed at any journal line, or fails, is finished by the same command in a new checkout.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support identity
accept old-members-stopped

kill_at_line() {
  in_background "${@:2}"
  journal_reaches "$RUN" "$1"
  kill -KILL "$RUN" 2>/dev/null || true
  wait "$RUN" 2>/dev/null || true
  wait_for 60 "the host scripts have exited" scripts_exited
  rm -r "$SPEC/.quorate"
}
finishes() {
  run_expect 0 quorate restore -auto-approve -lock-timeout=30s "$@"
  assert_eq "$(owner)" prod "the restored data"
  run_expect 0 quorate plan -detailed-exitcode
  run_expect 0 quorate status
}

"$TESTS/fixtures/release-dir" "$RELEASES" "$IDENTITY_VERSION"
create_cluster prod prod
prod_identity=$(identity)
backup=$(back_up)
declare_cluster drill prod
finishes -as-copy "$backup"
mapfile -t lines < <(grep -nE '"entry":"(run-started|intent)"' "$(journal)" | cut -d: -f1)
run_expect 0 quorate destroy -copy -auto-approve

for line in "${lines[@]}"; do
  log "a drill is killed at line $line, and destroyed or finished"
  kill_at_line "$line" restore -as-copy -auto-approve "$backup"
  run_expect 0 quorate destroy -copy -auto-approve -lock-timeout=30s
  assert_no_output "processes of the copy" running
  kill_at_line "$line" restore -as-copy -auto-approve "$backup"
  finishes -as-copy "$backup"
  run_expect 0 quorate destroy -copy -auto-approve
done

at prod stop_manually m1
for line in "${lines[@]}"; do
  log "a rebuild is killed at line $line, and the spec changes"
  declare_cluster "site-$line" prod
  kill_at_line "$line" restore -auto-approve "$backup"
  echo 'settings = { snapshot-count = "5000" }' >>"$SPEC/test.auto.hclvars"
  finishes "$backup"
  assert_eq "$(identity)" "$prod_identity" "the identity"
  stop_manually m1
done

log "the member cannot start until the spec is corrected"
declare_cluster corrected prod
run_expect 1 quorate restore -auto-approve -var 'settings={ log-outputs = "/no/such/log" }' "$backup"
assert_contains "$OUT" "exits at startup"
finishes "$backup"
