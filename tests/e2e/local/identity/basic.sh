#!/usr/bin/env bash
# No command acts on another cluster, lost data is noticed and restored, and no empty cluster replaces one with backups.
# suite: default
. "$(dirname "$0")/../../../prelude.sh"
use_support identity

"$TESTS/fixtures/release-dir" "$RELEASES" "$IDENTITY_VERSION"
create_cluster prod prod
prod_pid=$(pid_of m1)
prod_identity=$(identity)
create_cluster staging staging
staging_backup=$(back_up)

log "staging's spec has prod's member"
cp -a "$SPEC" "$WORK/mistyped"
SPEC=$WORK/mistyped
cp "$WORK/prod/test.auto.hclvars" "$SPEC/"
sed -i "s|$WORK/staging/members|$WORK/prod/members|" "$SPEC/cluster.hcl"
for command in apply restart defrag recover clean "restore $staging_backup" "restore -prefix=owner -overwrite $staging_backup"; do
  read -ra words <<<"$command"
  refuses cluster-identity "${words[0]}" -auto-approve "${words[@]:1}"
done
refuses cluster-identity prepare-stop m1
refuses cluster-identity backup
for command in status drift; do
  run_expect 2 quorate "$command"
  assert_contains "$(head -n 3 <<<"$OUT")" "127.0.0.1 serves prod; this spec is staging"
done
SPEC=$WORK/prod
assert_eq "$(pid_of m1) $(owner)" "$prod_pid prod" "prod's process and data"

log "a fresh checkout works, and a pin protects it"
check_out prod fresh
assert_eq "$(identity)" "$prod_identity" "the identity in a fresh checkout"
check_out prod pinned
pin 1234567890abcdef-00000000
refuses cluster-identity restart -auto-approve

log "an emptied cluster"
SPEC=$WORK/prod
for _ in 1 2 3; do m1 put owner prod >/dev/null; done
good=$(back_up)
start_empty
run_expect 2 quorate drift
assert_contains "$OUT" "data-kept (critical)"
assert_contains "$OUT" "restore $good"
refuses data-kept restart -auto-approve
refuses data-kept destroy -auto-approve
back_up >/dev/null
refuses data-kept restore -auto-approve "$(back_up)"
assert_file "$STORE/$good/manifest.json"
run_expect 0 quorate restore -auto-approve "$good"
assert_eq "$(owner) $(identity)" "prod $prod_identity" "the data and the identity after the restore"
run_expect 0 quorate drift

log "emptied on purpose"
start_empty
run_expect 1 quorate state accept 1234567890abcdef
run_expect 0 quorate state accept "$(cluster_id)" -json
assert_eq "$(json "$WORK/OUT" .accepted.identity)" "$prod_identity" "what was accepted"
run_expect 0 quorate drift
run_expect 0 quorate state list
assert_contains "$OUT" "$prod_identity"

log "new hosts and no state"
declare_cluster lost staging
refuses cluster-is-new apply -auto-approve
assert_contains "$OUT$ERR" "restore $staging_backup"
assert_no_output "processes after the refusal" running
run_expect 0 quorate apply -auto-approve -new-cluster
back_up >/dev/null
assert_file "$STORE/$staging_backup/manifest.json"
