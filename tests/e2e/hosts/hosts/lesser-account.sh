#!/usr/bin/env bash
# Other accounts on a host gain nothing from a run. The layout is that of Debian's package, where the account etcd owns the directory
# around the data. Here the data is a link of that account's to another disk.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

old=3.5.33 new=3.5.37
data=/var/lib/etcd/default disk=/srv/disk/data
ask() { on_host h1 "etcdctl --endpoints=$ENDPOINTS $*"; }
as_etcd() { on_host h1 "runuser -u etcd -- $*"; }
roots_files() { on_host h1 "find /root/private -printf '%p %U %m %s %T@\n' | sort"; }

# witness PREFIX: prints a program that creates the empty file PREFIX.UID, and then waits unless it has arguments.
witness() {
  cc -static -x c -o "$WORK/witness" - <<C
#include <stdio.h>
#include <unistd.h>
int main(int count, char **words) {
  char path[4096];
  sprintf(path, "$1.%d", getuid());
  fopen(path, "a");
  if (count == 1) pause();
}
C
  cat "$WORK/witness"
}

"$TESTS/fixtures/release-dir" "$RELEASES" $old $new
start_lab 1
on_host h1 "mkdir -p /var/lib/etcd $disk && ln -s $disk $data && install -D -m 600 /etc/hostname /root/private/member/file"
lab_etcd $old --config env --user etcd --data $data --set enable-v2=true
on_host h1 "chown -h etcd: /var/lib/etcd $data /srv/disk"
ask put key before >/dev/null
before=$(roots_files)
use_lab_spec prod adopt 'soak = "0s"' 'settings_policy = "rewrite"'
sed -i -e '/member "h[23]"/d' -e 's/^  rollout {$/&\n    allow_downtime = true/' "$SPEC/cluster.hcl"

log "a user's own unit is called etcd.service"
on_host h1 'useradd -m -u 4100 dev'
witness /home/dev/ran-as | on_host h1 "runuser -u dev -- sh -c 'cat >~/etcd && chmod +x ~/etcd'"
# The user's manager, as a login starts it. The lab's hosts may have no pam_systemd.
on_host h1 'install -d -m 700 -o dev /run/user/4100 && mkdir -p /run/systemd/system/user@.service.d &&
  printf "[Service]\nPAMName=\nEnvironment=XDG_RUNTIME_DIR=/run/user/%%i\n" >/run/systemd/system/user@.service.d/lab.conf &&
  systemctl daemon-reload && systemctl start user@4100 &&
  runuser -u dev -- env XDG_RUNTIME_DIR=/run/user/4100 systemd-run --quiet --user --unit=etcd /home/dev/etcd'
wait_for 10 "the user's program runs" on_host h1 rm /home/dev/ran-as.4100
run_expect 0 quorate status -var release=$old
assert_eq "$(on_host h1 'ls /home/dev')" etcd "the user's files after status, which must not run the program"
on_host h1 'systemctl stop user@4100'

log "etcd owns its binary and a tool, and has left links with the names of marker files"
witness /tmp/tool-ran-as | on_host h1 'cat >/usr/local/bin/etcdutl && chmod +x /usr/local/bin/etcdutl'
on_host h1 "chown etcd: $BINARY /usr/local/bin/etcdutl"
for name in quorate.json quorate.json.part quorate-replacing.part; do as_etcd ln -sf /root/private/member/file "$disk.$name"; done
run_expect 0 quorate apply -auto-approve -var release=$new
assert_contains "$(ask endpoint status)" $new
assert_eq "$(roots_files)" "$before" "root's files after an upgrade"
assert_output etcd "the owner of the binary, and data that is not etcd's" on_host h1 "stat -c %U $BINARY && find $disk/ ! -user etcd"
assert_no_output "staged files that are etcd's" on_host h1 find /usr/local/lib/quorate -user etcd
run_expect 1 on_host h1 test -e /tmp/tool-ran-as.0

log "a backup of v2 keys does not follow a link among the raft snapshots"
put_data_v2 "$ENDPOINTS"
run_expect 0 quorate backup -var release=$new
planted=$disk/member/snap/00000000000000ff-00000000000000ff.snap
as_etcd ln -s /root/private/member/file $planted
run_expect 1 quorate backup -var release=$new
assert_contains "$OUT$ERR" "belongs to the account etcd, but its target"
as_etcd rm $planted

log "the link to the data now leads to root's files"
as_etcd ln -sfn /root/private $data
run_expect 1 quorate restart -auto-approve -var release=$new
assert_eq "$(roots_files)" "$before" "root's files after a restart"
assert_not_printed quorate on_host h1 ls /root
assert_eq "$(ask get key --print-value-only)" before "the key of the member, which must still run"
as_etcd ln -sfn $disk $data

log "a restore in etcd's directory"
run_expect 0 quorate backup -json -var release=$new
backup=$(jq -r 'select(.type == "backup") | .backup.id' "$WORK/OUT")
ask put key after >/dev/null
on_host h1 "install -m 600 /etc/hostname $disk/roots-file"
run_expect 0 quorate restore -auto-approve -accept=revisions-go-back -var release=$new "$backup"
assert_eq "$(ask get key --print-value-only)" before "the key after the restore"
assert_eq "$(on_host h1 "find $disk/ ! -user etcd")" $disk/roots-file "files that are not etcd's"
assert_eq "$(roots_files)" "$before" "root's files after a restore"

log "a move to another directory of etcd's"
sed -i 's|member "h1" { address = "10.77.0.11" }|member "h1" {\n address = "10.77.0.11"\n data_dir = "/var/lib/etcd/moved"\n }|' "$SPEC/cluster.hcl"
ask put key moved >/dev/null
apply $new
assert_eq "$(ask get key --print-value-only)" moved "the key after the move"
assert_eq "$(on_host h1 "find /var/lib/etcd/moved/member -printf '%u\n' | sort -u")" etcd "the owner of the moved data"
