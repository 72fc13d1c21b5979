#!/usr/bin/env bash
# Reboots lab hosts under a writing client. Every spec here names only lab hosts, so no broken refusal can reboot this machine.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance pages

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
start_lab 3
lab_etcd 3.5.37
use_lab_spec reboot adopt 'release = "3.5.37"' 'soak = "0s"' 'verify = "hash"'
boot_ids() { for host in h1 h2 h3; do on_host "$host" "sed 's/^/$host /' /proc/sys/kernel/random/boot_id" || return; done; }
# rebooted_since BOOT_IDS
rebooted_since() { boot_ids | comm -13 <(echo "$1") - | cut -d' ' -f1 | xargs; }
# refused_with TEXT ARG...
refused_with() {
  run_expect 1 quorate reboot -auto-approve "${@:2}"
  assert_contains "$ERR" "$1"
  assert_no_output "hosts rebooted after a refusal" rebooted_since "$before"
}

log "members that would not come back"
before=$(boot_ids)
on_host h1 "systemctl -q disable etcd"
on_host h2 "mount --bind /var/lib/etcd /var/lib/etcd"
refused_with "etcd.service does not start at boot"
assert_contains "$ERR" "/var/lib/etcd, which would not be mounted"
on_host h1 "systemctl -q enable etcd"
on_host h2 "echo '/var/lib/etcd /var/lib/etcd none bind 0 0' >>/etc/fstab"

log "a busy host"
on_host h3 "shutdown -r +120 2>/dev/null"
refused_with "shutdown pending"
on_host h3 "shutdown -c"

log "the hosts that ask for it, as Debian and RHEL do"
run_expect 0 quorate reboot -if-required -json
assert_eq "$(jq -r .type <<<"$OUT")" no-reboot
on_host h1 "touch /run/reboot-required"
on_host h2 "touch /run/old-kernel && install /dev/stdin /usr/bin/needs-restarting" <<'SCRIPT'
#!/bin/sh
[ ! -e /run/old-kernel ] || { echo "Reboot is required to fully utilize these updates." && exit 1; }
SCRIPT
# The page shows the roles, so h3 must not lead.
run_expect 0 quorate prepare-stop h3 -wait=1m
run_expect 0 quorate prepare-stop -release h3
run_expect 1 briefly reboot -if-required
page_shows how-to/restart#patch-and-reboot-the-hosts "quorate reboot -if-required" "$UNMARKED_STEPS"
# The hook fails unless the run has its lock again.
declare_blocks <<'HCL'
hook "after_start" {
  command = ["sh", "-c", "! flock -n /run/quorate/*.lock true && grep $QUORATE_RUN /run/quorate/*.lock >>/root/after-start"]
}
HCL
start_writer reboot "$ENDPOINTS" --api v3
run_expect 0 quorate reboot -if-required -auto-approve
stop_writer reboot
note_done
assert_eq "$(rebooted_since "$before")" "h1 h2"
lab_at_version 3.5.37

log "a resumed run reboots no host twice, and runs the hooks that were left"
for host in h1 h2 h3; do on_host "$host" "rm -f /root/after-start"; done
before=$(boot_ids)
start_writer resumed "$ENDPOINTS" --api v3
in_background reboot -auto-approve
journal_reaches "$RUN" 1 '"entry":"intent".*"type":"reboot"'
first=$(members_of stop)
is_going_down() { ! on_host "$first" "systemctl is-system-running" | grep -qE 'running|degraded'; }
wait_for 60 "$first shuts down" is_going_down
kill -KILL "$RUN"
run_ended 137
wait_for 120 "the cluster is healthy again" quorate status
assert_eq "$(rebooted_since "$before")" "$first"
before=$(boot_ids)
run_expect 0 quorate reboot -auto-approve
stop_writer resumed
assert_eq "$(rebooted_since "$before")" "$(printf '%s\n' h1 h2 h3 | grep -vx "$first" | xargs)"
order=$(members_of reboot)
assert_eq "$(members_of hand-over)" "${order##* }" "members that transferred leadership"
for host in h1 h2 h3; do assert_eq "$(on_host "$host" "wc -l </root/after-start")" 1 "hooks on $host"; done
run_expect 0 quorate drift

log "the controller's own host"
before=$(boot_ids)
on_host h1 "install /dev/stdin /root/quorate" <"$QUORATE"
on_host h1 "cat >/root/cluster.hcl" <<'HCL'
cluster "adopted" {
  version = "3.5.37"
  connection "local" {}
  runtime "systemd" { adopt = true }
  member "h1" { address = "10.77.0.11" }
}
HCL
run_expect 1 on_host h1 "/root/quorate -chdir=/root reboot -auto-approve"
assert_contains "$ERR" "quorate itself runs on its host"

log "another cluster on the same hosts, which the spec reaches under other names"
for number in 1 2 3; do
  on_host "h$number" "cat >/etc/systemd/system/events.service && systemctl -q enable --now events" <<UNIT
[Unit]
After=etcd.service
[Service]
ExecStart=$BINARY --name e$number --data-dir /var/lib/events \\
  --listen-client-urls http://10.77.0.1$number:3379 --advertise-client-urls http://10.77.0.1$number:3379 \\
  --listen-peer-urls http://10.77.0.1$number:3380 --initial-advertise-peer-urls http://10.77.0.1$number:3380 \\
  --initial-cluster e1=http://10.77.0.11:3380,e2=http://10.77.0.12:3380,e3=http://10.77.0.13:3380
Restart=always
[Install]
WantedBy=multi-user.target
UNIT
  on_host "h$number" "touch /run/reboot-required"
done
declare_blocks <<<'maintenance { reboot = "if-required" }'
run_expect 1 quorate maintain -auto-approve
assert_contains "$ERR" "another etcd that the spec does not declare"
cat >"$SPEC/events.hcl" <<'HCL'
cluster "events" {
  version = "3.5.37"
  connection "ssh" { config_file = "ssh_config" }
  runtime "systemd" {
    adopt = true
    unit  = "events.service"
  }
  member "all" {
    for_each   = { e1 = 1, e2 = 2, e3 = 3 }
    address    = "10.77.0.1${each.value}"
    client_url = "http://10.77.0.1${each.value}:3379"
    peer_url   = "http://10.77.0.1${each.value}:3380"
    connection "ssh" { host = "h${each.value}" }
  }
}
HCL
on_host h3 "systemctl stop events"
refused_with "e1 of cluster events is on the same host as h1, and cannot stop" -cluster=adopted
on_host h3 "systemctl start events"
wait_for 60 "the other cluster is healthy" quorate status -cluster=events
start_writer events "${ENDPOINTS//2379/3379}" --api v3
run_expect 0 quorate maintain -all -auto-approve
stop_writer events
assert_eq "$(rebooted_since "$before")" "h1 h2 h3"
run_expect 0 quorate status -all

log "a host that asks again on the same day"
on_host h1 "touch /run/reboot-required"
run_expect 2 quorate maintain -cluster=adopted -auto-approve
assert_contains "$OUT" "less than a day"
