#!/usr/bin/env bash
# Hosts like CoreOS and Flatcar, with a read-only /usr and etcd in /opt. The plan suggests another place for releases,
# and the upgrade then runs normally.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

is_healthy() { "${IN_NET[@]}" curl -fsS -m 2 "http://10.77.0.1${1#h}:2379/health" | grep true; }

# The image also contains an etcd in /usr, which is never started.
lock_usr() {
  on_host "$1" "mkdir -p /opt/bin && cp -p /usr/local/bin/etcd /opt/bin/ &&
    sed -i 's|^ExecStart=/usr/local/bin/etcd|ExecStart=/opt/bin/etcd|' /etc/systemd/system/etcd.service &&
    systemctl daemon-reload && systemctl restart etcd.service && mount --bind /usr /usr && mount -o remount,ro,bind /usr"
  wait_for 30 "$1 is healthy" is_healthy "$1"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
start_lab 3
lab_etcd 3.1.20
for host in h1 h2 h3; do lock_usr "$host"; done
use_lab_spec read-only adopt 'soak = "0s"' 'verify = "hash"'

refused 3.2.32 store-writable "/usr/local/lib/quorate is not writable" "store_dir"
sed -i 's|runtime "systemd" { adopt = true }|runtime "systemd" {\n    adopt     = true\n    store_dir = "/opt/quorate"\n  }|' "$SPEC/cluster.hcl"
apply 3.2.32
lab_at_version 3.2.32
run_expect 0 on_host h1 test -x /opt/quorate/3.1.20/etcd
run_expect 0 quorate plan -detailed-exitcode -var release=3.2.32
