#!/usr/bin/env bash
# Recovers systemd members: a created cluster whose controller is killed, and an adopted one with TLS whose hosts are gone.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
start_lab 4 --tls

lose_data() { on_host "$1" 'systemctl stop etcd && rm -r /var/lib/etcd/member'; }
is_not_forced() {
  local unit
  unit=$(on_host "$1" 'systemctl show -p ExecStart etcd && systemctl cat etcd') && [[ $unit != *force-new-cluster* ]]
}

log "a created cluster, with the controller killed during the forced start"
use_lab_spec created create 'release = "3.5.37"'
run_expect 0 quorate apply -auto-approve
host_etcdctl h2 put key created
lose_data h1
lose_data h3
in_background recover -auto-approve
journal_reaches "$RUN" 1 '"entry":"intent".*"type":"force"'
# shellcheck disable=SC2016 # expanded on the host
on_host h2 'timeout 60 sh -c "until grep -qsa -e --force-new-clu[s]ter=true /proc/\$(systemctl show --value -p MainPID etcd)/cmdline; do sleep 0.02; done"'
kill -9 "$RUN"
wait "$RUN" 2>/dev/null || true
wait_for 20 "the option is gone from the unit" is_not_forced h2
run_expect 0 quorate recover -auto-approve
note_done "created: "
run_expect 0 quorate plan -detailed-exitcode
assert_eq "$(host_etcdctl h2 get key --print-value-only)" created
for host in h1 h2 h3; do
  on_host "$host" 'systemctl --quiet disable --now etcd.service
    rm -rf /etc/systemd/system/etcd.service* /var/lib/etcd* /usr/local/bin/etcd*; systemctl daemon-reload'
done

log "an adopted cluster with a config file and TLS, whose survivor is stopped"
lab_etcd 3.5.37 --config file --tls --user etcd --hosts "h1 h2 h3"
use_lab_spec adopted adopt 'release = "3.5.37"' 'settings_policy = "rewrite"'
host_etcdctl h1 put key adopted
lose_data h2
on_host h1 systemctl stop etcd
on_host h3 systemctl stop etcd
run_expect 0 quorate recover -from=h1 -auto-approve -accept=quorum-has-data
note_done "adopted: "
run_expect 0 quorate plan -detailed-exitcode
assert_eq "$(on_host h3 systemctl is-enabled etcd)" enabled
is_not_forced h1 || fail "h1 is still forced"

log "two hosts are gone, and one member moves to a new host"
"$TESTS/lab/power" h2 off
"$TESTS/lab/power" h3 off
tar -cf - -C "$LAB_DIR/pki" ca.crt -C h4 . | on_host h4 'mkdir -p /etc/etcd/pki && tar -C /etc/etcd/pki --no-overwrite-dir -xf - &&
  { id etcd || useradd --system --user-group etcd; } && chown -R etcd: /etc/etcd/pki'
sed -i 's/10.77.0.13/10.77.0.14/' "$SPEC"/*.hcl
run_expect 1 quorate recover -auto-approve
assert_contains "$OUT$ERR" "-lost=h2 -lost=h3"
run_expect 0 quorate recover -lost=h2 -lost=h3 -auto-approve
assert_contains "$OUT" "not added back"
assert_contains "$OUT$ERR" "has quorum again, with only 2 of 3 members"
assert_eq "$(host_etcdctl h1 member list | awk -F', ' '{ print $3, $4 }' | sort | xargs)" "h1 https://10.77.0.11:2380 h3 https://10.77.0.14:2380"
assert_eq "$(host_etcdctl h1 get key --print-value-only)" adopted
assert_contains "$(on_host h1 'cat /etc/etcd/*.y*ml')" "h1=https://10.77.0.11:2380,h3=https://10.77.0.14:2380"
sed -i 's/member "h2" .*/member "h2" {\n    address = "10.77.0.12"\n    state   = "absent"\n  }/' "$SPEC"/*.hcl
run_expect 0 quorate plan -detailed-exitcode
