#!/usr/bin/env bash
# Cuts off each thing that quorate reads, in turn, from a cluster that stays healthy. No check of `drift` disappears, those
# that depend on it are unknown, and no advice touches a member.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

start_lab 3
lab_etcd 3.5.37 --set bcrypt-cost=4
on_host h1 'mkdir /etc/systemd/system/etcd.service.d && cd /etc/systemd/system/etcd.service.d &&
  printf "[Service]\nEnvironment=ETCD_LISTEN_CLIENT_HTTP_URLS=http://127.0.0.1:2381\n" >http.conf &&
  systemctl daemon-reload && systemctl restart etcd'
SPEC=$WORK/spec
mkdir "$SPEC"
run_expect 0 quorate import "-ssh-config=$LAB_DIR/ssh_config" -user=deploy -sudo 10.77.0.11
etcd_pid() { on_host "$1" pidof etcd; }
started=$(each_lab_host etcd_pid)

checks() { json "$WORK/OUT" '[.drift.checks[] | select(.check | startswith("log-") | not) | "\(.check) \(.member)"] | sort | join(", ")'; }
run_expect 0 quorate drift -json
all_checks=$(checks)

# assert_unknown CHECK [CAUSE]
assert_unknown() {
  run_expect 2 quorate drift -json
  assert_matches_schema "$WORK/OUT"
  assert_eq "$(checks)" "$all_checks" "the checks"
  assert_contains " $(json "$WORK/OUT" '[.drift.checks[] | select(.unknown) | .check] | join(" ")') " " $1 "
  assert_output "${2-}" "the causes" json "$WORK/OUT" '[.drift.causes[]?.kind] | join(" ")'
  for harmful in '"restart"' -replace recover; do assert_not_contains "$OUT" "$harmful"; done
}
# sshd_setting [LINE]
sshd_setting() { on_host h1 "echo '${1-}' >/etc/ssh/sshd_config.d/00-test.conf && systemctl restart ssh"; }

log "forwarding"
sshd_setting 'AllowTcpForwarding no'
assert_unknown member-answers forwarding-refused
run_expect 2 quorate status
assert_contains "$OUT" "has quorum, but cannot be fully checked: 2 of 3 members up, 1 could not be queried"
assert_contains "$OUT" "the leader reports that h1 is connected and up to date"
sshd_setting

log "the metrics, which h1 serves only to its own host"
without_metrics() {
  local SPEC=$WORK/external
  mkdir "$SPEC"
  run_expect 0 quorate import -external http://10.77.0.12:2379
  run_expect 2 quorate drift
  assert_contains "$OUT" "may have drifted"
  assert_contains "$OUT" "leader-stable: the metrics of h1 cannot be read"
  sed -i '$i\  drift { ignore_unknown = ["leader-stable", "quota-room", "cluster-version-follows"] }' "$SPEC/cluster.hcl"
  run_expect 0 quorate drift
}
without_metrics

log "sudo"
on_host h1 'mv /usr/bin/sudo /usr/bin/sudo.kept'
assert_unknown unit-loaded host-inaccessible
on_host h1 'mv /usr/bin/sudo.kept /usr/bin/sudo'

log "the client port, and then the log as well"
on_host h1 'ip rule add pref 1 lookup local && ip rule del pref 0 && ip rule add pref 0 iif lo dport 2379-2381 to 127.0.0.0/8 prohibit &&
  ip rule add pref 0 iif lo dport 2379 prohibit'
assert_unknown members-healthy client-port-blocked
on_host h1 'ln -s /bin/false /usr/local/bin/journalctl'
assert_unknown members-healthy client-port-blocked
on_host h1 'rm /usr/local/bin/journalctl && ip rule del pref 0 && ip rule del pref 0'

log "the state"
mv "$SPEC/.quorate" "$WORK/state"
mkdir "$SPEC/.quorate"
touch "$SPEC/.quorate/runs"
assert_unknown run-finished
rm -r "$SPEC/.quorate"
mv "$WORK/state" "$SPEC/.quorate"

log "the store of the backups"
touch "$SPEC/.quorate/backups"
assert_unknown log-intact
rm "$SPEC/.quorate/backups"

log "the login"
on_host h1 'export ETCDCTL_API=3; etcdctl user add root:right && etcdctl user grant-role root root && etcdctl auth enable' >/dev/null
sed -i '$i\  client {\n    user = "root"\n    password = "wrong"\n  }' "$SPEC/cluster.hcl"
assert_unknown no-alarm login-denied
run_expect 2 quorate status
assert_not_contains "$OUT" "0 of 3"
sed -i 's/"wrong"/"right"/' "$SPEC/cluster.hcl"

log "SSH"
sed -i 's/^ *become *= .*/&\n    connect_timeout = "2s"/' "$SPEC/cluster.hcl"
"${IN_NET[@]}" nft -f - <<'RULES'
add table inet fault
add chain inet fault output { type filter hook output priority 0; }
add rule inet fault output ip daddr 10.77.0.11 tcp dport 22 drop
RULES
assert_unknown disk-data host-inaccessible
"${IN_NET[@]}" nft delete table inet fault

run_expect 0 quorate drift
assert_eq "$(each_lab_host etcd_pid)" "$started" "the processes of etcd"

log "a stopped member's data, which only root can see"
on_host h1 'chmod 700 /var/lib/etcd && systemctl stop etcd'
sed -i '/become/d' "$SPEC/cluster.hcl"
run_expect 2 quorate status -json
assert_eq "$(json "$WORK/OUT" '[.status.causes[].kind] | join(" ")')" stopped "the causes"
assert_contains "$(json "$WORK/OUT" '.status.unknown[].check')" member-has-data
