#!/usr/bin/env bash
# Waiting for a window or for an earlier wave does no harm, and a majority of copies replaces no member.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance unattended certificates fleet

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
DAY=86400

log "a member that has received a snapshot is no witness"
use_process_spec witness 'release = "3.5.37"' 'soak = "0s"' 'verify = "hash"' 'settings = { snapshot-count = 100 }'
run_expect 0 quorate apply -auto-approve
declare_blocks <<<'maintenance { replace_damaged = true }'
etcdctl_of() { etcdctl_at "$(endpoint "$1")" "${@:2}"; }
value_on() { etcdctl_of "$1" get /balance --print-value-only; }
write_many() { "$BUILD/examples/load" fill "$(endpoint m1)" --prefix=/pad/ "--keys=$1" --value-size=1 --batch=1 --workers=32 >/dev/null; }
m1_etcdctl put /balance RIGHT-VALUE >/dev/null
write_many 300
stop_manually m1 TERM
perl -0777 -pi -e 's/RIGHT-VALUE/WRONG-VALUE/g' "$SPEC/members/m1/data/member/snap/db"
start_manually m1
wait_for 30 "m1 serves" responds m1
own_id=$(m1_etcdctl endpoint status -w fields | sed -n 's/^"MemberID" : //p')
m1_etcdctl --endpoints "$(endpoints)" move-leader "$(printf %x "$own_id")" >/dev/null
stop_manually m2 TERM
# etcd keeps 5,000 entries for a member that lags.
write_many 5500
run_expect 2 quorate maintain -auto-approve
start_manually m2
wait_for 60 "m2 serves" responds m2
assert_eq "$(value_on m1) $(value_on m2) $(value_on m3)" "WRONG-VALUE WRONG-VALUE RIGHT-VALUE"
run_expect 2 quorate maintain -auto-approve
assert_contains "$OUT" "m3 may be the member with the right data"
log "nor is it after a restart, which resets its counters"
stop_manually m2 TERM
start_manually m2
wait_for 60 "m2 serves" responds m2
run_expect 2 quorate maintain -auto-approve
assert_eq "$(value_on m3)" RIGHT-VALUE

log "certificates that would expire before the window opens are renewed at once"
use_tls_spec expiring 3.5.37
run_expect 0 quorate cert init
declare_ca ca 'validity = "5d"' 'renew_before = "4d"'
converge
day=$(LC_ALL=C date -ud '+6 days' +%a)
sed -i "\$i maintenance {\n renew_certificates = true\n window {\n days = [\"${day,,}\"]\n from = \"01:00\"\n to = \"05:00\"\n }\n}" "$SPEC/cluster.hcl"
lasts_six_days() { served "$1" | openssl x509 -checkend $((6 * DAY)) >/dev/null; }
run_expect 0 quorate maintain pause -reason=freeze
later $((4 * DAY))
run_expect 2 quorate maintain -auto-approve
assert_contains "$OUT" "certificates expire on"
run_expect 0 quorate maintain resume
later 0
log "also while a hook is owed"
controller_hook after_start false | sed -i '/^cluster /r /dev/stdin' "$SPEC/cluster.hcl"
run_expect 1 quorate defrag -auto-approve
run_expect 0 quorate apply -auto-approve
# The members check certificates by the real clock, so the spec makes them due instead.
declare_ca ca 'validity = "30d"' 'renew_before = "10d"'
run_expect 2 quorate maintain -auto-approve
for port in $PORTS; do lasts_six_days "$port" || fail "$port has its old certificate"; done

log "a later wave waits for an earlier one, whatever holds that back"
use_fleet_spec
echo 'release = "3.5.37"' >"$SPEC/test.auto.hclvars"
add_cluster early 'wave = 1' "maintenance {"$'\n'"defrag { min_gain = \"3MB\" }"$'\n'"$(window "+2 hours" "+3 hours")"$'\n}'
add_cluster late 'wave = 2' "maintenance {"$'\n'"defrag { min_gain = \"3MB\" }"$'\n}'
run_expect 0 fleet apply -all -auto-approve
for cluster in early late; do
  url=$(sed -n 's/.*client_url = "\(.*\)"/\1/p' "$SPEC/$cluster.hcl")
  endpoint() { echo "$url"; }
  fragment
done
run_expect 0 fleet maintain -all -auto-approve -json
assert_eq "$(outcomes)" "early=paused late=skipped" "outside the window"
later $((2 * 3600 + 600))
run_expect 0 fleet maintain pause -cluster=early -reason=freeze -for=10m
run_expect 0 fleet maintain -all -auto-approve -json
assert_eq "$(outcomes)" "early=paused late=skipped" "during the pause"
later $((2 * 3600 + 1500))
run_expect 0 fleet maintain -all -auto-approve -json
assert_eq "$(outcomes)" "early=applied late=applied"
