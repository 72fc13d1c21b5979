#!/usr/bin/env bash
# The client_urls hook runs while both the old and the new members serve. If it fails, it is owed and the old member stays.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support members

urls() { for member in "$@"; do endpoint "$member"; done | LC_ALL=C sort | paste -sd,; }
last_call() { tail -n 1 "$SPEC/calls"; }

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
use_members_spec clients 3.5.37
sed -i '$i\  hook "client_urls" { command = ["bash", "hook"] }' "$SPEC/cluster.hcl"
cat >"$SPEC/hook" <<'HOOK'
[[ ! -e broken ]] || exit 3
for url in ${QUORATE_NEW_CLIENT_URLS//,/ }; do curl -fsS "$url/health" || exit; done
old_ones=up
for url in ${QUORATE_OLD_CLIENT_URLS//,/ }; do curl -fsS "$url/version" || old_ones=down; done
echo "$QUORATE_OLD_CLIENT_URLS $QUORATE_NEW_CLIENT_URLS $old_ones" >>calls
HOOK
run_expect 0 quorate apply -auto-approve
assert_no_file "$SPEC/calls"

log "a failed hook keeps the old member"
touch "$SPEC/broken"
declare_members "m2 m3 m4" m1
run_expect 1 quorate apply -auto-approve
assert_contains "$OUT$ERR" "the client_urls hook exited with status 3"
responds m1
responds m4
run_expect 2 quorate drift
assert_contains "$OUT" "owes the clients"
rm "$SPEC/broken"
run_expect 0 quorate apply -auto-approve
assert_eq "$(<"$SPEC/calls")" "$(urls m1 m2 m3) $(urls m2 m3 m4) up"
assert_no_output "the process of m1" pid_of m1
assert_no_changes 3.5.37

log "after an addition, only the hook is left to do"
touch "$SPEC/broken"
declare_members "m2 m3 m4 m5"
run_expect 1 quorate apply -auto-approve
rm "$SPEC/broken"
run_expect 2 quorate plan -detailed-exitcode
run_expect 0 quorate apply -auto-approve
assert_eq "$(last_call)" "$(urls m2 m3 m4) $(urls m2 m3 m4 m5) up"

log "a replacement at the same URL calls nothing"
run_expect 0 quorate apply -auto-approve -replace=m5
assert_eq "$(wc -l <"$SPEC/calls")" 2

log "a recovery that leaves members out"
stop_manually m4 KILL
stop_manually m5 KILL
rm -r "$SPEC"/members/m{4,5}
declare_members "m2 m3" "m4 m5"
run_expect 0 quorate recover -auto-approve
assert_eq "$(last_call)" "$(urls m2 m3 m4 m5) $(urls m2 m3) down"
run_expect 0 quorate backup
backup=$(basename "$(dirname "$(journal)")")

log "a copy calls nothing, and a rebuild at other URLs does"
source_spec=$SPEC old=$(urls m2 m3)
elsewhere() {
  use_members_spec "$1" 3.5.37
  cp "$source_spec"/{cluster.hcl,hook} "$SPEC/"
  sed -i "s|^  backup {|&\n    to = \"$source_spec/.quorate/backups\"|" "$SPEC/cluster.hcl"
  declare_members "m2 m3"
}
elsewhere copy
run_expect 0 quorate restore -auto-approve -as-copy "$backup"
assert_no_changes 3.5.37
assert_no_file "$SPEC/calls"
"$TESTS/cluster/stop" "$source_spec"
elsewhere rebuilt
accept old-members-stopped
run_expect 0 quorate restore -auto-approve "$backup"
assert_eq "$(<"$SPEC/calls")" "$old $(urls m2 m3) down"
assert_no_changes 3.5.37
