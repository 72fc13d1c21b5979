#!/usr/bin/env bash
# A trial start gets the unit's runtime directory and credentials, and never runs a copy of a member on the host's network.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
accept revisions-go-back

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
start_lab 3 --tls
lab_etcd 3.5.37 --user etcd --tls --config flags
use_lab_spec adopted adopt 'release = "3.5.37"'
# drop_in HOST UNIT
drop_in() { on_host "$1" "install -D -m 644 /dev/stdin /etc/systemd/system/$2.d/test.conf && systemctl daemon-reload"; }
lose_data() { on_host "$1" 'systemctl stop etcd && rm -r /var/lib/etcd/member'; }
host_etcdctl h1 put key value

log "a stopped member has neither directory"
on_host h2 'install -m 600 /dev/stdin /etc/token.key' <<<secret
# shellcheck disable=SC2016 # for systemd
on_host h2 'sed -i "s|/etc/etcd/pki/|\${CREDENTIALS_DIRECTORY}/pki_|g; s|/var/lib/etcd|\${STATE_DIRECTORY}|" /etc/systemd/system/etcd.service'
drop_in h2 etcd.service <<UNIT
[Service]
RuntimeDirectory=etcd
StateDirectory=etcd
StateDirectoryMode=0700
LoadCredential=pki:/etc/etcd/pki
LoadCredential=key:/etc/token.key
Environment=ETCD_LOG_OUTPUTS=stderr,/run/etcd/log
Environment=ETCD_AUTH_TOKEN=jwt,sign-method=HS256,priv-key=/run/credentials/etcd.service/key
UNIT
on_host h2 systemctl restart etcd
run_expect 0 quorate drift
on_host h2 systemctl stop etcd
run_expect 0 quorate apply -auto-approve
lose_data h2
on_host h2 'test ! -e /run/etcd && test ! -e /run/credentials/etcd.service/key'
run_expect 0 quorate apply -auto-approve -replace=h2
assert_eq "$(host_etcdctl h2 get key --print-value-only)" value

log "a running member keeps its runtime directory through a trial"
lose_data h1
lose_data h3
trials_that_served() { on_host h2 "journalctl --sync; journalctl -u 'quorate-trial-*' | grep -c 'forcing restart member'" || true; }
# Without an answer, it stops after its plan.
plan_recovery() { quorate recover >"$WORK/plan" 2>&1 </dev/null || true; }
plan_recovery
assert_eq "$(trials_that_served)" 1 "copies that were started; $(<"$WORK/plan")"
on_host h2 'test -e /run/etcd/log && test -e /run/credentials/etcd.service/key'

log "systemd does not give the trial a network of its own"
drop_in h2 quorate-trial-.service <<<$'[Service]\nPrivateNetwork=no'
run_expect 0 quorate recover -auto-approve
assert_eq "$(trials_that_served)" 1 "copies that were started"
assert_contains "$(on_host h2 "journalctl -u 'quorate-trial-*'")" status=97
assert_eq "$(host_etcdctl h1 get key --print-value-only)" value
