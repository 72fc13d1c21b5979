#!/usr/bin/env bash
# Runs the playbook of docs/how-to/hooks.md with Ansible, which reboots the lab's hosts under a writing client.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance

start_lab 3
lab_etcd 3.5.37
use_lab_spec etcd adopt 'release = "3.5.37"'
# Ansible's modules need Python, which the lab's image lacks.
python=$(readlink -f /usr/bin/python3)
mapfile -t libraries < <(ldd "$python" "/usr/lib/${python##*/}"/lib-dynload/*.so | awk '$3 ~ /^\// { print $3 }' | sort -u)
tar -chf "$WORK/python.tar" --exclude='config-*' /usr/bin/python3 "/usr/lib/${python##*/}" "${libraries[@]}" 2>/dev/null
for host in h1 h2 h3; do on_host "$host" "tar -xC / --skip-old-files --keep-directory-symlink" <"$WORK/python.tar"; done
mkdir "$WORK/bin"
ln -s "$QUORATE" "$WORK/bin/quorate"
awk '/^```/ { ours = $0 == "```yaml"; next } ours' "$REPO/docs/how-to/hooks.md" >"$WORK/reboot.yml"
printf '%s\n' '[etcd]' h1 h2 h3 >"$WORK/inventory"
play() {
  PATH=$WORK/bin:$PATH LC_ALL=C.UTF-8 ANSIBLE_HOME=$WORK/ansible ANSIBLE_SSH_ARGS="-F $LAB_DIR/ssh_config" \
    "${IN_NET[@]}" ansible-playbook -i "$WORK/inventory" "$WORK/reboot.yml"
}
boot_id() { on_host "$1" cat /proc/sys/kernel/random/boot_id; }

before=$(each_lab_host boot_id)
start_writer playbook "$ENDPOINTS" --api v3
run_expect 0 play
stop_writer playbook
assert_all_changed "$before" "hosts that were not rebooted" each_lab_host boot_id

log "with a member down, no host is rebooted"
wait_for 60 "the cluster is healthy" quorate status
on_host h3 systemctl stop etcd
sed -i 's/-wait=[0-9a-z]*/-wait=3s/' "$WORK/reboot.yml"
before=$(each_lab_host boot_id)
run_expect 2 play
assert_eq "$(each_lab_host boot_id)" "$before" "the boot IDs"
