#!/usr/bin/env bash
# Runs the main jobs on Debian 13, with OpenSSH 10 and its penalties, sudo-rs and uutils.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support link
accept locks-go-back revisions-go-back

sshd_log() { on_host "$1" 'journalctl --sync && journalctl -u ssh -o cat'; }
denials() { sshd_log "$1" | grep -c 'by authenticating user'; }
has_denials() { (($(denials "$1") >= $2)); }
value_on() { host_etcdctl "$1" get key --consistency=s --print-value-only; }

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
LAB_RELEASE=trixie LAB_PACKAGES=strace start_lab 4
programs=$(on_host h1 'sshd -V 2>&1; sudo --version 2>&1; readlink /usr/bin/dd /usr/bin/sync | xargs')
for program in OpenSSH_10 sudo-rs 'coreutils coreutils'; do assert_contains "$programs" "$program"; done

log "a flush syncs one file or directory with its metadata, and reports a failed write"
cat "$REPO"/src/host/{paths,files}.sh | on_host h1 'cat >/root/helpers.sh && mkdir -p /root/tree/a && echo x >/root/tree/a/file'
traced() { on_host h1 "strace -fqqy -e signal=none -e trace=sync,syncfs,fsync,fdatasync ${2:-} sh -c '. /root/helpers.sh && $1' 2>&1"; }
run_expect 0 traced 'flush_tree /root/tree'
assert_eq "$(sed -E 's/^(\[[^]]*\] )?([a-z]*)\([0-9]*<?([^>)]*).*/\2 \3/' <<<"$OUT" | xargs)" \
  "fsync /root/tree/a/file fsync /root/tree/a fsync /root/tree" "system calls"
run_expect 1 traced 'write_file /root/tree/a/file 600 echo new' '-e inject=fsync:error=EIO'
assert_output x "the file after a failed write" on_host h1 cat /root/tree/a/file

log "create, through sudo with a password"
use_lab_spec created create 'release = "3.5.37"'
for host in h1 h2 h3 h4; do on_host "$host" chpasswd <<<'asksudo:c0rrect horse'; done
sed -i 's/"deploy"/"nosudo"/' "$SPEC/cluster.hcl"
run_expect 1 quorate plan
assert_contains "$ERR" "sudo does not allow this user"
sed -i -e 's/"nosudo"/"asksudo"/' -e '/become *=/a become_password = var.sudo' "$SPEC/cluster.hcl"
echo 'variable "sudo" { sensitive = true }' >"$SPEC/sudo.hcl"
QUORATE_VAR_sudo=wrong run_expect 1 quorate plan
assert_contains "$ERR" "has rejected the password"
export QUORATE_VAR_sudo='c0rrect horse'
apply 3.5.37
ENDPOINTS=http://10.77.0.11:2379,http://10.77.0.12:2379,http://10.77.0.13:2379
lab_etcdctl put key saved
run_expect 0 quorate backup

log "import"
mkdir "$WORK/imported"
SPEC=$WORK/imported run_expect 0 quorate import -sudo -user=deploy "-ssh-config=$LAB_DIR/ssh_config" 10.77.0.11
SPEC=$WORK/imported run_expect 0 quorate plan -detailed-exitcode

log "an upgrade whose controller vanishes, and is finished by the next run"
for host in h1 h2 h3; do
  on_host "$host" 'install /dev/stdin /usr/local/bin/sync' <<<$'#!/bin/sh\necho "sync $*" >>/tmp/synced\nexec /usr/bin/sync "$@"'
done
add_holding_hook
start_writer upgrade "$ENDPOINTS" --api v3
hold_at_stop
in_background apply -auto-approve -var release=3.6.18
await_stop
assert_contains "$(on_host "$STOPPED" systemctl list-units --type=scope)" "quorate restart timer"
vanishes lab_members_serve
sed -i 's/"3.5.37"/"3.6.18"/' "$SPEC"/*.hclvars
apply 3.6.18 -lock-timeout=3m
assert_contains "$APPLIED" "$TIMER_NOTICE"
lab_at_version 3.6.18
for host in h1 h2 h3; do run_expect 0 on_host "$host" test ! -e /tmp/synced; done

for command in status drift "defrag -auto-approve" "apply -auto-approve -replace=h2"; do
  log "$command"
  # shellcheck disable=SC2086 # a command and its options
  run_expect 0 quorate $command
done
stop_writer upgrade

log "recover and restore"
run_expect 0 quorate backup
lab_etcdctl put key later
for host in h1 h2; do on_host "$host" "systemctl stop etcd && rm -r /var/lib/etcd/member"; done
saved=("$SPEC"/.quorate/backups/2*)
run_expect 0 quorate recover -auto-approve
for host in h1 h2 h3; do assert_output later "the key on $host" value_on "$host"; done
run_expect 0 quorate restore -auto-approve "${saved[-1]}"
for host in h1 h2 h3; do assert_output saved "the key on $host" value_on "$host"; done

log "a new host that denies the login is awaited without a penalty"
on_host h4 'mv ~asksudo/.ssh/authorized_keys ~asksudo/.ssh/later'
sed -i -e 's/10.77.0.13/10.77.0.14/' -e '/^  rollout {/a unlisted_members = "remove"' "$SPEC/cluster.hcl"
quorate apply -auto-approve >"$WORK/run" 2>&1 </dev/null &
RUN=$!
on_exit stop_child "$RUN"
wait_for 60 "h4 denies a login" has_denials h4 1
sleep 30
assert_at_most "$(denials h4)" 4 "denied logins in 30 s"
on_host h4 'mv ~asksudo/.ssh/later ~asksudo/.ssh/authorized_keys'
run_ended 0
assert_output saved "the key on h4" value_on h4

log "a jump host that denies the login is asked once, and not for each member"
on_host h3 'rm ~nosudo/.ssh/authorized_keys'
cp "$LAB_DIR/ssh_config" "$WORK/direct"
{ printf 'Host 10.77.0.*\n  ProxyJump nosudo@h3\n' && cat "$WORK/direct"; } >"$WORK/through-h3"
ln -sf "$WORK/through-h3" "$SPEC/ssh_config"
run_expect 1 quorate plan
assert_contains "$ERR" "the login to the jump host"
wait_for 30 "h3 logs the denial" has_denials h3 1
assert_output 1 "denied logins" denials h3
ln -sf "$WORK/direct" "$SPEC/ssh_config"
for host in h1 h2 h3 h4; do assert_not_printed 'penalty' sshd_log "$host"; done

log "a penalty that the user has earned is named"
on_host h1 'rm ~nosudo/.ssh/authorized_keys'
for _ in 1 2 3 4 5 6 7 8; do assert_fails 255 "a login without a key" "${IN_NET[@]}" ssh -F "$WORK/direct" -o BatchMode=yes nosudo@h1 true; done
run_expect 2 quorate status
assert_contains "$OUT" PerSourcePenalties
