#!/usr/bin/env bash
# What else is on the hosts stops a plan until the user decides: an edit that waits for a restart, a disk in memory, another etcd with the
# same binary, Ansible, and a colleague's run. A patch needs no decision, and a minor version only the line that `import` offers.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support containers moves

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.33 3.5.37 3.6.18
start_lab 3
lab_etcd 3.5.33 --config env
each_lab_host on_host_first "sed -i '1i # Ansible managed' /etc/default/etcd"
release="file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz"
import_lab main "-release=$release"
cp "$SPEC/cluster.hcl" "$WORK/imported.hcl"
reset_spec() { cp "$WORK/imported.hcl" "$SPEC/cluster.hcl"; }

log "data does not move into memory"
each_lab_host on_host_first 'mkdir /mnt/fast && mount -t tmpfs -o size=1g none /mnt/fast'
declare_data_dir /mnt/fast/etcd
undecided data-not-durable quorate apply -auto-approve
assert_contains "$ERR" "-accept=undone-by-owner"
assert_no_output "files in memory" on_host h1 'ls /mnt/fast'

log "a removal does not leave an initial-cluster that could form another cluster"
reset_spec
sed -i -e 's/"rewrite"/"keep"/' -e '/member "h3"/a state = "absent"' "$SPEC/cluster.hcl"
undecided initial-cluster-outdated quorate apply -auto-approve

log "an upgrade does not activate an edit that is in no plan"
reset_spec
declare_version 3.5.37
on_host h2 'echo ETCD_UNSAFE_NO_FSYNC=true >>/etc/default/etcd'
run_expect 0 quorate plan
assert_contains "$OUT" "-ETCD_UNSAFE_NO_FSYNC=true"
sed -i 's/"rewrite"/"keep"/' "$SPEC/cluster.hcl"
undecided unreviewed-edit quorate apply -auto-approve
reset_spec
declare_version 3.5.37
on_host h2 'sed -i /NO_FSYNC/d /etc/default/etcd'

log "another etcd on the hosts uses the same binary"
for number in 1 2 3; do
  on_host "h$number" "cat >/etc/systemd/system/events.service && systemctl -q enable --now events" <<UNIT
[Service]
ExecStart=$BINARY --name e$number --data-dir /var/lib/events \\
  --listen-client-urls http://10.77.0.1$number:3379 --advertise-client-urls http://10.77.0.1$number:3379 \\
  --listen-peer-urls http://10.77.0.1$number:3380 --initial-advertise-peer-urls http://10.77.0.1$number:3380 \\
  --initial-cluster e1=http://10.77.0.11:3380,e2=http://10.77.0.12:3380,e3=http://10.77.0.13:3380
[Install]
WantedBy=multi-user.target
UNIT
done
events=http://10.77.0.11:3379,http://10.77.0.12:3379,http://10.77.0.13:3379
wait_for 30 "the other cluster serves" etcdctl_at "$events" endpoint health
run_expect 0 quorate plan
assert_not_contains "$OUT" "Decision:"
declare_version 3.5.33
undecided undeclared-etcd quorate reboot -auto-approve
declare_version 3.6.18
undecided shared-binary quorate apply -auto-approve

log "with both declared, one apply upgrades both"
sed -i 's/# accept = /accept = /' "$SPEC/cluster.hcl"
cat >"$SPEC/events.hcl" <<HCL
cluster "events" {
  version = "3.6.18"
  connection "ssh" { config_file = "$LAB_DIR/ssh_config" }
  runtime "systemd" {
    adopt = true
    unit  = "events.service"
  }
  release { url = "$release" }
  rollout { soak = "0s" }
  member "all" {
    for_each   = { e1 = 1, e2 = 2, e3 = 3 }
    address    = "10.77.0.1\${each.value}"
    client_url = "http://10.77.0.1\${each.value}:3379"
    peer_url   = "http://10.77.0.1\${each.value}:3380"
  }
}
HCL
run_expect 0 quorate apply -all -auto-approve
lab_at_version 3.6.18
ENDPOINTS=$events lab_at_version 3.6.18

log "a checkout that has missed the upgrade does not undo it"
SPEC=$WORK/outdated
mkdir "$SPEC"
reset_spec
declare_version 3.5.37
undecided spec-current quorate apply -auto-approve
