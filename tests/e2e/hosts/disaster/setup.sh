#!/usr/bin/env bash
# An imported cluster with TLS gets another CA after its last backup. A drill and a rebuild install what holds now, also
# after a failed attempt.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support containers rebuild
accept backup-unproved old-members-stopped users-go-back

# check_out NAME HOST: sets $SPEC to a copy of production's spec, in which only the member's address is edited.
check_out() {
  SPEC=$WORK/$1
  mkdir "$SPEC"
  cp "$WORK"/prod/*.* "$SPEC/"
  sed -i -E "/address/s/10\.77\.0\.11/10.77.0.1$2/" "$SPEC/cluster.hcl"
  ENDPOINTS=https://10.77.0.1$2:2379
}
restore() { run_expect "$1" quorate restore -auto-approve -age-key=key.txt "${@:2}" "$first"; }
assert_current_trust() {
  assert_rebuilt
  assert_fails 1 "a client of the retired CA is served" \
    lab_etcdctl --cert "$LAB_DIR/pki/client.crt" --key "$LAB_DIR/pki/client.key" --command-timeout=2s get kept
}
add_setting() { sed -i "/^  settings = {/a $1" "$SPEC/cluster.hcl"; }
files_of() { on_host "$1" 'find /etc /usr/bin /usr/local/bin -path "*etcd*" ! -type d | sort'; }

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
start_lab 3 --tls
lab_etcd 3.5.37 --tls --config env --user etcd --hosts h1
import_lab prod "-release=file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz"
assert_eq "$(grep -v '^ *#' "$SPEC/cluster.hcl" | grep -c 10.77.0.11)" 1 "places with the member's address"
lab_etcdctl put kept yes
include_keys
back_up
first=$BACKUP

log "the CA is replaced"
run_expect 0 quorate cert init -out=new-ca
cp "$LAB_DIR/pki/ca.crt" "$SPEC/ca.pem"
sed -i 's/^  rollout {$/&\n    allow_downtime = true/' "$SPEC/cluster.hcl"
add_to_cluster 'certificates {\n    ca_cert = file("new-ca.pem")\n    ca_key = file("new-ca-key.pem")\n    trust = [file("ca.pem")]\n  }'
run_expect 0 quorate apply -auto-approve
run_expect 0 quorate apply -auto-approve -accept=ca-new-to-clients
sed -i '/ trust = /d' "$SPEC/cluster.hcl"
run_expect 0 quorate apply -auto-approve -accept=ca-withdrawn
run_expect 0 quorate cert client app
CURL_TLS=(--cacert "$SPEC/new-ca.pem" --cert "$SPEC/app.pem" --key "$SPEC/app-key.pem")
assert_no_match "a key is stored in the clear" -r 'PRIVATE KEY' "$SPEC.store" -l

log "two drills beside production, which they never contact"
logins() { on_host h1 'journalctl -q -t sshd -t sshd-session | grep -c Accepted'; }
logins_before=$(logins)
empty=$(files_of h2)
for night in 1 2; do
  check_out "drill-$night" 2
  restore 0 -as-copy
  assert_not_contains "$OUT" "not enabled"
  assert_current_trust
  assert_not_printed 10.77.0.11 on_host h2 cat /etc/default/etcd
  run_expect 0 quorate destroy -copy -auto-approve
  assert_output "$empty" "files on the spare host" files_of h2
done
assert_eq "$(logins)" $((logins_before + 1)) "logins on production's host, including the one that counts them"
SPEC=$WORK/prod run_expect 0 quorate drift

log "a rebuild fails, and is repeated from a new checkout with a corrected spec"
"$TESTS/lab/power" h1 off
check_out mistaken 3
add_setting 'log-outputs = "/no/such/log"'
restore 1
assert_contains "$OUT$ERR" "exits at startup"
check_out corrected 3
add_setting 'snapshot-count = 5000'
restore 0
assert_contains "$OUT" "10.77.0.11"
assert_current_trust
assert_eq "$(on_host h3 ps -o args= -C etcd)" "/usr/local/bin/etcd --snapshot-count=5000" "the member's command"
on_host h3 systemctl is-enabled etcd

log "without a certificates block, the newest record decides"
"$TESTS/lab/power" h3 off
"$TESTS/lab/power" h1 on
wait_for 60 "h1 has booted" on_host h1 'systemctl is-system-running | grep -xE "running|degraded"'
on_host h1 'systemctl disable --now etcd && rm -r /etc/systemd/system/etcd.service* /etc/default/etcd* /etc/etcd /var/lib/etcd* && systemctl daemon-reload'
check_out undeclared 1
sed -i '/^  certificates {/,/^  }/d' "$SPEC/cluster.hcl"
restore 0
assert_current_trust
