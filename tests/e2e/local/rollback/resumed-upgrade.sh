#!/usr/bin/env bash
# A resumed upgrade takes its backup from a leader that has the new version already. `rollback` then offers the backup of the
# earlier run, which the old version can restore.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support members

old=3.5.37 new=3.6.18
member_with() {
  local member
  for member in m1 m2 m3; do
    if has_text "$(curl -fsS "$(endpoint "$member")/version")" "\"etcdserver\":\"$1\""; then
      echo "$member"
      return
    fi
  done
  fail "no member runs $1"
}
value_of() { etcdctl_at "$(endpoints)" get "$1" --print-value-only; }

"$TESTS/fixtures/release-dir" "$RELEASES" "$old" "$new"
use_process_spec resumed 'soak = "0s"' 'verify = "hash"'
apply "$old"
etcdctl_at "$(endpoints)" put before kept
run_expect 0 quorate apply -auto-approve -var "release=$new" -var hold_before=no-return
first_backup=$(quorate backup list -json -var "release=$old" | jq -r '.backups[-1].id')

etcdctl_at "$(endpoints)" move-leader "$(id_of "$(member_with "$new")" m1)"
etcdctl_at "$(endpoints)" put between lost
apply "$new"
assert_eq "$(jq -sr 'map(.server_version) | sort | join(" ")' "$SPEC"/.quorate/backups/2*/manifest.json)" "$old $new" "the backups' versions"

run_expect 1 quorate rollback -json -auto-approve -var "release=$new"
offered=$(json "$WORK/OUT" .restore.id)
assert_eq "$offered" "$first_backup" "the offered backup"
run_expect 0 quorate restore -auto-approve -var "release=$old" "$offered"
at_version "$old"
assert_eq "$(value_of before)" kept "a key from before the upgrade"
assert_no_output "a key from after the backup" value_of between
