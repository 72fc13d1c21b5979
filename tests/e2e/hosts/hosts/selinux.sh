#!/usr/bin/env bash
# Under enforcing SELinux, a member keeps its domain and its labels, also after a relabeling.
# suite: nightly
# needs: amd64
. "$(dirname "$0")/../../../prelude.sh"
use_support containers moves

guest() { ssh -F "$WORK/ssh_config" vm "$@"; }

assert_labels() { # VERSION DATA
  assert_contains "$(guest etcdctl endpoint status)" "$1"
  assert_contains "$(guest ps -o label= -C etcd)" :etcd_t:
  assert_contains "$(guest stat -L -c %C /usr/local/bin/etcd)" :etcd_exec_t:
  assert_eq "$(guest "find $2 -printf '%Z\n'" | cut -d: -f3 | sort -u)" etcd_var_lib_t "the labels in $2"
  assert_eq "$(guest etcdctl get kept --print-value-only)" yes
}

image=$("$TESTS/fixtures/selinux-image")
"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.33 3.5.37
port=$("$TESTS/tools/free-ports" 1)
printf '%s\n' 'HostName 127.0.0.1' "Port $port" 'User root' "IdentityFile $image/key" "UserKnownHostsFile $WORK/known_hosts" \
  'StrictHostKeyChecking accept-new' 'ConnectTimeout 20' >"$WORK/ssh_config"
TMPDIR=$WORK qemu-system-x86_64 -m 2G -display none -serial "file:$WORK/console" -kernel "$image/vmlinuz" -initrd "$image/initrd" \
  -append 'root=/dev/vda rw console=ttyS0 security=selinux enforcing=1 mitigations=off quiet' \
  -drive "file=$image/disk,format=raw,if=virtio,snapshot=on" -nic "user,model=virtio-net-pci,restrict=on,hostfwd=tcp:127.0.0.1:$port-:22" &
on_exit stop_child $!
on_exit tail -n 5 "$WORK/console"
wait_for 200 "the guest has booted" guest true
assert_eq "$(guest getenforce)" Enforcing

tar -C "$("$TESTS/fixtures/get" 3.5.33)" -ch etcd etcdctl | guest 'mkdir /opt/etcd /var/lib/etcd && tar -C /opt/etcd -x'
guest sh -e <<'GUEST'
echo '127.0.0.1 localhost' >/etc/hosts
ln -s /opt/etcd/* /usr/local/bin/
printf '[Service]\nExecStart=/usr/local/bin/etcd --name m1 --data-dir /var/lib/etcd\n[Install]\nWantedBy=multi-user.target\n' \
  >/etc/systemd/system/etcd.service
restorecon -R /opt /var/lib/etcd /usr/local/bin /etc/systemd/system
systemctl enable --now etcd
GUEST
wait_for 60 "etcd serves" guest etcdctl put kept yes
assert_labels 3.5.33 /var/lib/etcd
SPEC=$WORK/spec
mkdir "$SPEC"
run_expect 0 quorate import "-ssh-config=$WORK/ssh_config" vm
add_to_cluster 'rollout {\n    settings = "rewrite"\n    soak = "0s"\n    allow_downtime = true\n  }'
add_to_cluster "release { url = \"file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz\" }"

log "an upgrade and a rollback without semanage"
guest mv /usr/sbin/semanage /root
declare_version 3.5.37
run_expect 0 quorate apply -auto-approve
assert_contains "$OUT$ERR" "a relabeling would change"
assert_labels 3.5.37 /var/lib/etcd
assert_contains "$(guest restorecon -Rnv /usr/local/lib/quorate)" :lib_t:
run_expect 0 quorate rollback -auto-approve
assert_labels 3.5.33 /var/lib/etcd
guest mv /root/semanage /usr/sbin

log "an upgrade"
run_expect 0 quorate apply -auto-approve
assert_contains "$(guest readlink /usr/local/bin/etcd)" /usr/local/lib/quorate
assert_labels 3.5.37 /var/lib/etcd

log "a move, and a restore"
declare_data_dir /srv/etcd
run_expect 0 quorate apply -auto-approve
assert_labels 3.5.37 /srv/etcd
run_expect 0 quorate restore -auto-approve "$(basename "$(dirname "$(journal)")")"
assert_labels 3.5.37 /srv/etcd

log "a relabeling"
guest restorecon -R /usr/local /srv
assert_labels 3.5.37 /srv/etcd

log "a binary that is no link shares no file with the store"
guest 'systemctl stop etcd && rm /usr/local/bin/etcd && cp -a /opt/etcd/etcd /usr/local/bin/ && rm -r /usr/local/lib/quorate/3.5.33 && systemctl start etcd'
wait_for 60 "etcd serves" guest etcdctl get kept
inode=$(guest stat -c %i /usr/local/bin/etcd)
run_expect 0 quorate apply -auto-approve
assert_labels 3.5.37 /srv/etcd
saved=$(guest stat -c %i /usr/local/lib/quorate/3.5.33/etcd)
[[ $saved != "$inode" ]] || fail "the old binary was saved as a hard link"
