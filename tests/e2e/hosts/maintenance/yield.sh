#!/usr/bin/env bash
# An unattended reboot yields to package managers, inhibitors and people, and a second fault during it is paged.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance unattended

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
start_lab 3
lab_etcd 3.5.37
use_lab_spec yield adopt 'release = "3.5.37"' 'soak = "0s"' 'verify = "hash"'
start_receiver
# declare_policy: standard input has further blocks.
declare_policy() { { printf 'maintenance {\n reboot = "if-required"\n replace_damaged = true\n}\n%s\n' "$RECEIVERS" && cat; } | declare_blocks; }
boot_id() { on_host "$1" cat /proc/sys/kernel/random/boot_id; }
declare_policy </dev/null
run_expect 0 quorate status
before=$(boot_id h1)$(boot_id h2)$(boot_id h3)
assert_not_rebooted() { assert_eq "$(boot_id h1)$(boot_id h2)$(boot_id h3)" "$before" "boot IDs"; }

log "each host is busy in its own way"
on_host h1 "mkdir -p /root/kernel/DEBIAN && cat >/root/kernel/DEBIAN/control" <<'CONTROL'
Package: kernel
Version: 1
Architecture: all
Maintainer: root <root@localhost>
Description: a package whose installation takes a while
CONTROL
on_host h1 "install /dev/stdin /root/kernel/DEBIAN/postinst" <<'SCRIPT'
#!/bin/sh
touch /run/reboot-required
until [ -e /root/go-on ]; do sleep 1; done
SCRIPT
on_host h1 "chmod -R 755 /root/kernel && dpkg-deb -b /root/kernel /root/kernel.deb && systemd-run -q dpkg -i /root/kernel.deb" >/dev/null
on_host h2 "touch /run/reboot-needed && systemd-run -q -u firmware systemd-inhibit --what=shutdown --who=admin --why=firmware sleep 900"
on_host h3 "touch /run/reboot-required && shutdown -r +120 2>/dev/null"
wait_for 30 "dpkg is in its postinst" on_host h1 test -e /run/reboot-required
wait_for 30 "the inhibitor is taken" on_host h2 "systemd-inhibit --list | grep firmware"
run_expect 0 quorate maintain -auto-approve
for reason in "dpkg (process" "admin: firmware" "shutdown pending"; do assert_contains "$OUT" "$reason"; done
run_expect 1 quorate reboot -auto-approve
for reason in "dpkg (process" "admin: firmware" "shutdown pending"; do assert_contains "$ERR" "$reason"; done
assert_not_rebooted

log "a pause file, an edited unit, and data that is open"
on_host h1 "touch /root/go-on && mkdir -p /etc/quorate && echo 'new disk' >/etc/quorate/pause"
on_host h2 "systemctl stop firmware && mkdir /etc/systemd/system/etcd.service.d &&
  printf '[Service]\nNice=5\n' >/etc/systemd/system/etcd.service.d/edit.conf &&
  systemctl daemon-reload"
on_host h3 "shutdown -c && systemd-run -q -u viewer sh -c 'exec sleep 900 </var/lib/etcd/member/snap/db'"
run_expect 2 quorate maintain -auto-approve
for reason in "pauses h1 (new disk)" "reboot of h2 is not done unattended" "has the data of h3 open"; do assert_contains "$OUT" "$reason"; done
run_expect 0 quorate status
assert_contains "$OUT" "pauses h1 (new disk)"
assert_not_rebooted
on_host h2 "rm -r /etc/systemd/system/etcd.service.d /run/reboot-needed && systemctl daemon-reload"
on_host h3 "systemctl stop viewer"

log "a host that becomes busy during the before_stop hook keeps its member running"
{ balancer && cat <<'HCL'; } | declare_policy
hook "before_stop" { command = ["systemd-run", "-q", "-u", "late", "systemd-inhibit", "--what=shutdown", "--why=late", "sleep", "900"] }
hook "before_stop" { command = ["sh", "-c", "until systemd-inhibit --list | grep late; do sleep 1; done"] }
HCL
process=$(on_host h3 pidof etcd)
run_expect 0 quorate maintain -auto-approve
assert_eq "$(on_host h3 pidof etcd):$(taken_out)" "$process:" "the process of h3, and the members out of the balancer"
assert_not_rebooted
on_host h3 "systemctl stop late"

log "the stopped member is muted, and a second fault is paged by the service and by a separate one"
controller_hook while_stopped "touch stopped; until test -e go-on; do sleep 0.2; done" | declare_policy
cp -r "$SPEC" "$WORK/elsewhere"
rm -r "$WORK/elsewhere/.quorate"
sed -i 's|/hook"|/separate"|; /alertmanager/d' "$WORK/elsewhere/cluster.hcl"
"${IN_NET[@]}" "$QUORATE" -chdir="$WORK/elsewhere" drift -every=2s >"$WORK/drift.log" 2>&1 </dev/null &
on_exit stop_child $!
separate_got() { jq -se "any(.[]; .path == \"/separate\" and any(.body.appeared[]; $1))" "$WORK/received" >/dev/null; }
start_maintain
wait_for 120 "h3 is stopped" test -e "$SPEC/stopped"
wait_for 60 "a check has found it" metric_is 'drift_finding_muted{cluster="adopted",check="member-running"' 1
sleep 5
assert_fails 1 "a planned stop was paged: $(<"$WORK/received")" paged member-running
assert_fails 1 "a separate check paged a planned stop: $(<"$WORK/received")" separate_got '.check == "member-running"'
on_host h2 "systemctl stop etcd"
wait_for 90 "the service pages" paged member-running h2
wait_for 90 "the separate service pages" separate_got '.member == "h2"'
on_host h2 "systemctl start --no-block etcd"
touch "$SPEC/go-on"
wait_for 180 "the reboot is notified" job_notified reboot applied
await_round
while read -r name; do
  [[ -n $(metric "${name#quorate_}") ]] || fail "the examples use $name, which is not exported"
done < <(grep -ohE 'quorate_maintenance_[a-z_]+' "$REPO"/examples/drift/{alerts.yaml,dashboard.json} | sort -u)
stop_maintain
assert_eq "$(on_host h1 "dpkg-query -W -f '\${Status}' kernel")" "install ok installed"

log "a host that becomes busy after the stop is not rebooted"
before=$(boot_id h1)$(boot_id h2)$(boot_id h3)
declare_policy <<'HCL'
hook "while_stopped" { command = ["sh", "-c", "shutdown -r +120"] }
HCL
run_expect 1 quorate reboot -if-required -auto-approve
assert_contains "$OUT" "was not rebooted: its host has a shutdown pending"
assert_not_rebooted
on_host h1 "shutdown -c && systemctl -q is-active etcd && rm /run/reboot-required /etc/quorate/pause"
run_expect 0 quorate apply -auto-approve

log "a unit that is edited while its member is stopped is not started"
controller_hook while_stopped "touch stopped; until test -e go-on; do sleep 0.2; done" | declare_policy
# begin_turn HOST: starts maintain, and returns while the member is stopped.
begin_turn() {
  rm -f "$SPEC/stopped" "$SPEC/go-on"
  on_host "$1" "touch /run/reboot-required"
  in_background maintain -auto-approve
  wait_for 120 "$1 is stopped" test -e "$SPEC/stopped"
}
begin_turn h2
on_host h2 "mkdir /etc/systemd/system/etcd.service.d && printf '[Service]\nNice=5\n' >/etc/systemd/system/etcd.service.d/edit.conf &&
  systemctl daemon-reload"
touch "$SPEC/go-on"
run_ended 1
assert_not_rebooted
assert_fails 3 "etcd is active on h2" on_host h2 systemctl is-active etcd
on_host h2 rm /run/reboot-required
run_expect 0 quorate apply -auto-approve
run_expect 0 quorate maintain dismiss

log "a member that has served since a killed turn, and is then stopped by hand, stays stopped"
{ balancer && controller_hook while_stopped "touch stopped; until test -e go-on; do sleep 0.2; done"; } | declare_policy
begin_turn h1
kill -KILL "$RUN"
run_ended 137
touch "$SPEC/go-on" "$SPEC/broken"
on_host h1 "rm /run/reboot-required && systemctl start etcd"
later 3600
run_expect 2 quorate maintain -auto-approve
on_host h1 "systemctl stop etcd"
rm "$SPEC/broken"
run_expect 2 quorate maintain -auto-approve
assert_fails 3 "etcd is active on h1" on_host h1 systemctl is-active etcd
on_host h1 systemctl start etcd
run_expect 0 quorate maintain -auto-approve

log "a damaged member whose unit a person has disabled is left alone"
declare_policy </dev/null
# A database that has no keys may need only its first pages.
on_host h2 "kill -STOP \$(pidof etcd) && truncate -s 8192 /var/lib/etcd/member/snap/db && kill -9 \$(pidof etcd)"
wait_for 60 "h2 has crashed" on_host h2 "journalctl -u etcd --since -60s | grep -E 'SIGBUS|panic|\"fatal\"'"
on_host h2 "systemctl -q disable --now etcd && touch /var/lib/etcd/notes"
run_expect 2 quorate maintain -auto-approve
on_host h2 "test -e /var/lib/etcd/notes && ! systemctl -q is-active etcd"
run_expect 0 quorate apply -auto-approve -replace=h2

log "under sudo, a hook's children end with its timeout, also without the controller"
sed -i 's|connection "ssh" { config_file = "ssh_config" }|connection "ssh" {\n config_file = "ssh_config"\n user = "deploy"\n become = "sudo"\n}|' "$SPEC/cluster.hcl"
declare_blocks <<'HCL'
hook "before_stop" {
  command = ["sh", "-c", "trap '' TERM; sleep 777 & sleep 777"]
  timeout = "4s"
}
HCL
has_children() { for host in h1 h2 h3; do on_host "$host" "pgrep -fx 'sleep 777'" && return; done; }
has_no_children() { for host in h1 h2 h3; do exits_with 1 on_host "$host" "pgrep -fx 'sleep 777'" || return; done; }
run_expect 1 quorate restart -auto-approve
assert_contains "$OUT" "did not finish within 4"
has_no_children || fail "the hook's children run on"
in_background restart -auto-approve
wait_for 60 "the hook runs" has_children
kill -KILL "$RUN"
run_ended 137
wait_for 30 "the hook's children have ended" has_no_children
