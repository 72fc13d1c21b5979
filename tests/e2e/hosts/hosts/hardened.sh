#!/usr/bin/env bash
# Hosts whose sshd forwards nothing, and whose sudo asks for a password.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support certificates

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
start_lab 3
lab_etcd 3.5.37 --config env
# shellcheck disable=SC2016 # a password with characters that are special to a shell
password='c0rrect "horse" $(staple)'
harden() {
  on_host "$1" chpasswd <<<"asksudo:$password"
  on_host "$1" "echo 'DisableForwarding yes' >/etc/ssh/sshd_config.d/00-test.conf && systemctl restart ssh"
}
each_lab_host harden
# Where sudo does not ask, the password must not become the input of a command.
on_host h3 "echo 'asksudo ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/z-test"
SPEC=$WORK/spec
mkdir "$SPEC"

log "import, with the password from the terminal"
PROMPT="Password for sudo:" ON_ASKED="sleep 1" run_expect 0 "$TESTS/tools/on-a-terminal" "$password"$'\n' \
  "${IN_NET[@]}" "$QUORATE" -chdir="$SPEC" import -ask-become-pass -sudo -user=asksudo "-ssh-config=$LAB_DIR/ssh_config" \
  "-release=file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz" 10.77.0.11
assert_not_contains "$OUT" horse
assert_contains "$(cat "$SPEC/cluster.hcl")" "forward = false"
sed -i -e '/become *=/a become_password = var.sudo' -e '/^  rollout {$/,/^  }$/d' \
  -e '$i rollout {\n soak = "0s"\n settings = "rewrite"\n}' "$SPEC/cluster.hcl"
echo 'variable "sudo" { sensitive = true }' >"$SPEC/variables.hcl"

log "a wrong password is tried once"
failures() { on_host "$1" "journalctl --sync && journalctl -t sudo | grep 'authentication failure' || true"; }
QUORATE_VAR_sudo=wrong run_expect 1 quorate apply -auto-approve
assert_contains "$ERR" "has rejected the password"
assert_eq "$(each_lab_host failures | wc -l)" 1 "failed attempts on all hosts"

log "an upgrade from a saved plan"
export QUORATE_VAR_sudo=$password
sed -i -e 's/"3.5.37"/"3.6.18"/' -e '/^  release {$/a tools = "update"' "$SPEC/cluster.hcl"
run_expect 0 quorate plan -out=saved
QUORATE_LOG=debug run_expect 0 quorate apply saved
lab_at_version 3.6.18
assert_contains "$(on_host h1 "${BINARY%/*}/etcdctl version")" "etcdctl version: 3.6.18"
assert_not_contains "$OUT$ERR" horse
assert_no_match "the password is stored" -rlF c0rrect "$SPEC"
# sudo logs every command line.
for host in h1 h2 h3; do assert_not_printed c0rrect on_host "$host" journalctl; done
run_expect 0 quorate drift

start_writer hardened "$ENDPOINTS" --api v3
for command in status backup "prepare-stop h1" "prepare-stop -release h1" "defrag -auto-approve" \
  "apply -auto-approve -replace=h2" "reboot -auto-approve"; do
  log "$command"
  # shellcheck disable=SC2086 # a command and its options
  run_expect 0 quorate $command
done
stop_writer hardened
quorate doctor -json >"$WORK/doctor" || true
assert_eq "$(json "$WORK/doctor" .type)" doctor

log "recover and restore"
for host in h1 h2; do on_host "$host" "systemctl stop etcd && rm -r /var/lib/etcd/member"; done
run_expect 0 quorate recover -auto-approve
backups=("$SPEC"/.quorate/backups/2*)
run_expect 0 quorate restore -auto-approve "${backups[-1]}"
lab_at_version 3.6.18

log "the move to TLS"
run_expect 0 quorate cert init
declare_ca ca 'tls = "required"'
converge
PORTS=$(echo 10.77.0.1{1,2,3}:23{79,80})
assert_served_by ca

log "a member that listens only on loopback is unknown, and not down"
on_host h1 "sed -i 's|^ETCD_LISTEN_CLIENT_URLS=.*|ETCD_LISTEN_CLIENT_URLS=https://127.0.0.1:2379|' \
  \$(systemctl show -p EnvironmentFiles --value etcd | cut -d' ' -f1) && systemctl restart etcd"
run_expect 2 quorate status
assert_contains "$OUT" "listens only on the host's loopback"
assert_contains "$OUT" "1 could not be queried"
