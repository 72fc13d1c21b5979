#!/usr/bin/env bash
# A run says what it waits for, gives up on a member whose peer certificate is rejected, and ends its wait on SIGTERM.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance certificates containers urls

start_lab 3 --tls
lab_etcd 3.6.18 --config flags --user etcd --tls
"$TESTS/fixtures/release-dir" "$RELEASES" 3.6.18
import_lab waits "-release=file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz"
pki=/etc/etcd/pki

# before_each_start COMMAND: has every unit run this as root, from its next start on. No plan can foresee what it does.
before_each_start() {
  local host
  for host in h1 h2 h3; do
    on_host "$host" "mkdir -p /etc/systemd/system/etcd.service.d && echo '$1' >/root/before &&
      printf '[Service]\\nTimeoutStartSec=infinity\\nExecStartPre=+/bin/sh /root/before\\n' >/etc/systemd/system/etcd.service.d/before.conf &&
      systemctl daemon-reload"
  done
}

log "a certificate from another CA"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=other -keyout "$WORK/other.key" -out "$WORK/other.crt" 2>/dev/null
for host in h1 h2 h3; do
  on_host "$host" "cp -a $pki /root/pki && echo '$(<"$WORK/other.crt")' >/root/other.crt && echo '$(<"$WORK/other.key")' >/root/other.key"
done
before_each_start "cat /root/other.crt >$pki/peer.crt; cat /root/other.key >$pki/peer.key"
run_expect 1 quorate restart -auto-approve
assert_contains "$OUT$ERR" "logs: prober detected unhealthy status"
assert_contains "$OUT$ERR" "a peer certificate keeps being rejected"

log SIGTERM
before_each_start true
for host in h1 h2 h3; do on_host "$host" "cmp -s /root/pki/peer.crt $pki/peer.crt || { cp -a /root/pki/. $pki && systemctl restart etcd; }"; done
wait_for 60 "the cluster is healthy" quorate status
before_each_start "while [ ! -e /root/go ]; do sleep 1; done"
in_background restart -auto-approve
wait_for 60 "the wait is reported" grep -E "waiting .* for: h[123] to start" "$WORK/run"
kill -TERM "$RUN"
run_ended 143
assert_contains "$(<"$WORK/run")" "was started, but may not be healthy"
for host in h1 h2 h3; do on_host "$host" "touch /root/go"; done
wait_for 60 "the member comes up by itself" quorate status
