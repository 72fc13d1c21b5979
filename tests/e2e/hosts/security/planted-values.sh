#!/usr/bin/env bash
# A unique value is planted in every place where a host can have one. No command prints or stores any of them, and the runs that
# edit those files keep them.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support containers

start_lab 4 --tls
"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.33 3.5.37
lab_etcd 3.5.33 --tls --config env --hosts "h1 h2 h3" --unit-line Environment=ETCDCTL_USER=root:planted-login
plant() {
  on_host "$1" 'mkdir -p /etc/systemd/system/etcd.service.d && cat >/etc/systemd/system/etcd.service.d/site.conf' <<'UNIT'
# The old login was planted-comment
[Service]
Environment=ETCD_SNAPSHOT_COUNT=9000 "MONITOR=two planted-words" ETCD_ADMIN=planted-for-etcd
Environment=ALL_PROXY=http://planted-user@proxy.invalid:3128
EnvironmentFile=/etc/site.env
SetCredential=note:planted-credential
ExecStartPre=/bin/true -pplanted-short --key planted-flag planted-word https://hooks.invalid/planted-path
UNIT
  on_host "$1" 'printf "%s\n" DATABASE=planted-file ETCD_BACKUP_LOGIN=planted-beside >/etc/site.env &&
    systemctl set-environment INHERITED=planted-manager &&
    systemctl daemon-reload && systemctl restart etcd'
  wait_for 30 "the cluster is healthy" lab_etcdctl endpoint health
}
for host in h1 h2 h3; do plant $host; done
lab_etcdctl put fruit apple >/dev/null

# ask STATUS ARG...: runs a command, and searches what it has printed and all that is stored.
ask() {
  run_expect "$1" quorate "${@:2}"
  assert_not_contains "$OUT$ERR" planted-
  assert_no_output "files with a planted value after ${*:2}" find "$SPEC" -type f -not -path '*/cache/*' \
    -exec grep -qaF planted- {} ';' -print
}

import_lab prod "-release=file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz"
log "observations"
export QUORATE_LOG=debug
for format in -no-color -json; do
  for command in status drift plan; do ask 0 "$command" "$format"; done
done
unset QUORATE_LOG
# Its exit code depends on the speed of the disk.
quorate doctor -for=1s -json >"$WORK/doctor" 2>/dev/null || true
assert_eq "$(json "$WORK/doctor" .type)" doctor
assert_not_contains "$(<"$WORK/doctor")" planted-
ask 0 backup
ask 0 backup list -json

log "a changed value is found by its digest"
on_host h2 'sed -i s/planted-word/planted-other/ /etc/systemd/system/etcd.service.d/site.conf && systemctl daemon-reload'
ask 2 drift
assert_contains "$OUT" "(sha256:"
ask 0 apply -refresh-only -auto-approve

log "an upgrade edits a line that has such values"
sed -i 's/version *= "3.5.33"/version = "3.5.37"/' "$SPEC/cluster.hcl"
sed -i 's/^\( *"\?snapshot-count"\? *=\).*/\1 5000/' "$SPEC/cluster.hcl"
ask 0 plan -out="$SPEC/change.plan"
ask 0 show "$SPEC/change.plan" -json
ask 0 apply "$SPEC/change.plan"
assert_output 'Environment=ETCD_SNAPSHOT_COUNT=5000 "MONITOR=two planted-words" ETCD_ADMIN=planted-for-etcd' "the edited line" \
  on_host h1 grep SNAPSHOT /etc/systemd/system/etcd.service.d/site.conf
ask 0 drift

log "the other commands"
ask 0 prepare-stop h1
ask 0 prepare-stop -release h1
ask 0 defrag -auto-approve
ask 0 rollback -dry-run
ask 0 restore -auto-approve latest
ask 0 runs -json
ask 0 clean -auto-approve

log "a variable that the next start would inherit"
on_host h1 systemctl set-environment ETCD_INHERITED=planted-inherited
ask 0 restart -auto-approve -member=h1
ask 2 drift

log "a member that does not start, whose log is quoted"
on_host h3 'printf "[Service]\nEnvironment=ETCD_ELECTION_TIMEOUT=1\n" >/etc/systemd/system/etcd.service.d/wrong.conf &&
  systemctl daemon-reload && systemctl --no-block restart etcd'
is_down() { ! host_etcdctl h3 endpoint health --command-timeout=1s; }
wait_for 30 "h3 is down" is_down
ask 2 status
ask 2 status -json
ask 1 apply -auto-approve -replace=h3
on_host h3 'rm /etc/systemd/system/etcd.service.d/wrong.conf && systemctl daemon-reload'
ask 0 apply -auto-approve -replace=h3

log "a new member, whose files would be copied"
tar -cf - -C "$LAB_DIR/pki" ca.crt -C h4 . | on_host h4 'mkdir -p /etc/etcd/pki && tar -C /etc/etcd/pki --no-overwrite-dir -xf -'
add_to_cluster 'member "h4" {\n    address = "10.77.0.14"\n  }'
ask 0 plan -json
