#!/usr/bin/env bash
# `maintain` defragments, renews and repairs what the spec allows, within its window, and applies no other edit.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance certificates pages

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
use_process_spec unattended 'release = "3.5.37"' 'soak = "0s"' 'verify = "hash"'
run_expect 0 quorate apply -auto-approve
# policy FROM TO: the times are relative to now, as `date` takes them.
policy() {
  printf 'maintenance {\n window {\n from = "%s"\n to = "%s"\n }\n' "$(date -ud "$1" +%T)" "$(date -ud "$2" +%T)"
  printf ' defrag { min_gain = "3MB" }\n replace_damaged = true\n}\n'
}

# The version is an edit that nobody has applied.
set_variable release '"3.6.18"'
policy "+2 hours" "+3 hours" | declare_blocks
run_expect 0 briefly maintain
page_shows how-to/maintain#declare-the-jobs "quorate maintain"
fragment
revision=$(m1_etcdctl put kept old -w json | jq .header.revision)
m1_etcdctl put kept new >/dev/null
run_expect 0 briefly maintain -auto-approve
assert_eq "$OUT" "Cluster test: the defragmentation of m1, m2 and m3 must wait for the window."
assert_eq "$(large_members)" "m1 m2 m3"

policy "-1 hour" "+1 hour" | declare_blocks
m1_etcdctl defrag >/dev/null
run_expect 1 quorate maintain
assert_eq "$(large_members)" "m2 m3" "without approval"
run_expect 0 briefly maintain -auto-approve
page_shows how-to/maintain#declare-the-jobs "quorate maintain -auto-approve" '/^ *[0-9] /' '/^Plan:/,/^Done/'
assert_no_output "members with a large database" large_members
assert_eq "$(m1_etcdctl get kept --rev="$revision" --print-value-only)" old "the history"
at_version 3.5.37

log "a plain process is never rebooted"
# Without -auto-approve and a terminal, nothing runs even if the refusal is missing.
run_expect 1 quorate reboot
assert_contains "$ERR" "it is a plain process"

log "a stopped member is left to a person, and a damaged one is replaced once"
policy "+2 hours" "+3 hours" | declare_blocks
stop_manually m2
run_expect 2 quorate maintain -auto-approve -json
assert_no_output "the process of m2" pid_of m2
has_exited() { prints_nothing pid_of m2; }
damage_m2() {
  truncate -s 16384 "$SPEC/members/m2/data/member/snap/db"
  start_manually m2
  wait_for 30 "m2 has crashed" has_exited
}
damage_m2
set_variable settings '{ snapshot-count = 777 }'
run_expect 1 quorate maintain -auto-approve
assert_contains "$ERR" "not applied yet"
set_variable settings '{}'
run_expect 0 briefly maintain -auto-approve
page_shows how-to/maintain#replace-a-damaged-member-automatically "quorate maintain -auto-approve" '/^ *[0-9]/' '/^Warning/,/^Done/'
at_version 3.5.37
stop_manually m2
damage_m2
run_expect 2 briefly maintain -auto-approve
page_shows how-to/maintain#replace-a-damaged-member-automatically "quorate maintain -auto-approve"
assert_eq "$(size_of m2)" 16384

set_variable release '"3.5.37"'
run_expect 0 quorate apply -auto-approve -replace=m2

log "the window closes during the first member's turn"
fragment
closes=$(($(date +%s) + 45))
{ policy "-1 hour" "@$closes" && echo "hook \"before_stop\" { command = [\"sh\", \"-c\", \"until [ \$(date +%s) -gt $closes ]; do sleep 1; done\"] }"; } |
  declare_blocks
run_expect 0 quorate maintain -auto-approve
assert_contains "$OUT" "the maintenance window has closed"
assert_eq "$(large_members | wc -w)" 2 "members left for the next window"
run_expect 0 quorate drift

log "certificates"
use_tls_spec renewal 3.5.37
run_expect 0 quorate cert init
sed -i '$i\  maintenance { renew_certificates = true }' "$SPEC/cluster.hcl"
declare_ca ca 'validity = "20d"' 'renew_before = "1d"'
converge
lasts_a_month() { served "$1" | openssl x509 -checkend $((31 * 86400)) >/dev/null; }
declare_ca ca 'names = ["etcd.example.com"]'
run_expect 2 quorate maintain -auto-approve
for port in $PORTS; do
  assert_eq "$(served "$port" | openssl x509 -noout -checkend $((31 * 86400)))" "Certificate will expire" "$port, with an unreviewed name"
done
declare_ca ca
run_expect 0 quorate maintain -auto-approve
for port in $PORTS; do lasts_a_month "$port" || fail "$port has its old certificate"; done
run_expect 0 briefly maintain
assert_eq "$OUT" "Cluster test: nothing is due."
