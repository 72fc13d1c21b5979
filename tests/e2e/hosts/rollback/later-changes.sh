#!/usr/bin/env bash
# Ways back after an upgrade and a later change, on an adopted cluster. The planner's tests have every such pair.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support containers moves maintenance certificates
accept revisions-go-back ca-new-to-clients ca-withdrawn

old=3.5.37 new=3.6.18

# only_new_clients_are_served VERSION
only_new_clients_are_served() {
  local etcdctl
  etcdctl=("${IN_NET[@]}" "$("$TESTS/fixtures/get" "$old")/etcdctl" --endpoints "$ENDPOINTS" "--cacert=$SPEC/ca.pem")
  run_expect 0 "${etcdctl[@]}" "--cert=$SPEC/app.pem" "--key=$SPEC/app-key.pem" endpoint status
  assert_eq "$(grep -cF ", $1," "$WORK/OUT")" 3 "the members at $1"
  assert_output yes "the key" "${etcdctl[@]}" "--cert=$SPEC/app.pem" "--key=$SPEC/app-key.pem" get kept --print-value-only
  run_expect 1 "${etcdctl[@]}" "--cert=$LAB_DIR/pki/client.crt" "--key=$LAB_DIR/pki/client.key" get kept
}

"$TESTS/fixtures/release-dir" "$RELEASES" "$old" "$new"
start_lab 3 --tls
for host in h1 h2 h3; do add_disk "$host" /mnt/old && add_disk "$host" /mnt/fast; done
lab_etcd "$old" --config env --tls --user etcd --data /mnt/old/etcd
each_lab_host on_host_first 'cp -a /etc/etcd/pki /mnt/old/etcd/ && sed -i s,/etc/etcd/pki,/mnt/old/etcd/pki, /etc/default/etcd &&
  echo ETCD_ENABLE_V2=false >>/etc/default/etcd && systemctl restart etcd'
import_lab later
add_to_cluster "release { url = \"file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz\" }"
lab_etcdctl put kept yes
run_expect 0 quorate backup -json
backup=$(json "$WORK/OUT" 'select(.type == "backup") | .backup.dir')
change_version "$new"

log "a rotation of the CA, whose files are below the data directory"
run_expect 0 quorate cert init
cp "$LAB_DIR/pki/ca.crt" "$SPEC/old.pem"
sed -i '/^  client {/,/^  }/d' "$SPEC/cluster.hcl"
declare_ca ca 'trust = [file("old.pem")]'
run_expect 0 quorate apply -auto-approve
apply_spec
declare_ca ca
apply_spec
run_expect 0 quorate cert client app
only_new_clients_are_served "$new"
run_expect 0 quorate rollback -points -auto-approve
only_new_clients_are_served "$old"
declare_version "$old"
run_expect 0 quorate plan -detailed-exitcode

log "a move names what still needs the old disk"
change_version "$new"
each_lab_host on_host_first 'cd /etc/systemd/system && mkdir -p etcd.service.d && cd etcd.service.d &&
  printf "[Unit]\nAfter=mnt-old.mount\nAssertPathIsMountPoint=/mnt/old\n" >disk.conf && systemctl daemon-reload'
run_expect 0 quorate apply -refresh-only -auto-approve
declare_data_dir /mnt/fast/etcd

log "clean removes the copy of a move that was given up"
kill_at intent backup apply
on_host h1 'ls -d /mnt/fast/etcd/member.part.quorate-move'
declare_data_dir /mnt/old/etcd
run_expect 0 quorate clean -auto-approve
assert_no_output "partial copies" each_lab_host on_host_first 'find /mnt/fast -name "*.part.quorate-move"'
declare_data_dir /mnt/fast/etcd
apply_spec
for text in "still needs /mnt/old" After=mnt-old.mount AssertPathIsMountPoint=/mnt/old /mnt/old/etcd/pki "rollback points stay"; do
  assert_contains "$APPLIED" "$text"
done

log "the rollback points have stayed behind, so the way back is a restore"
run_expect 1 quorate rollback -points -auto-approve
assert_contains "$ERR" "restore a backup instead"
declare_version "$old"
on_host h2 'printf "[Service]\nType=notify\nTimeoutStartSec=1\n" >/etc/systemd/system/etcd.service.d/short.conf && systemctl daemon-reload'
run_expect 1 quorate restore -auto-approve "$backup"
assert_contains "$ERR" "(start-timeout)"
on_host h2 'sed -i s/Sec=1/Sec=0/ /etc/systemd/system/etcd.service.d/short.conf && systemctl daemon-reload'
run_expect 0 quorate restore -auto-approve "$backup"
only_new_clients_are_served "$old"
each_lab_host assert_runs_in /mnt/fast/etcd /mnt/fast/etcd/member/wal
run_expect 0 quorate apply -refresh-only -auto-approve
run_expect 0 quorate plan -detailed-exitcode
