#!/usr/bin/env bash
# A healthy cluster with TLS and passwords has no drift behind a round trip of 300 ms, or if the controller is starved.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support containers

runs=30

start_lab 3 --tls
lab_etcd 3.5.37 --tls
export QUORATE_VAR_etcd_password=pw-0b7e
lab_etcdctl user add "root:$QUORATE_VAR_etcd_password"
lab_etcdctl user grant-role root root
lab_etcdctl auth enable
import_lab slow -etcd-user=root

# The controller runs for a tenth of the time.
starved_drift() {
  local pid
  "${IN_NET[@]}" "$QUORATE" "-chdir=$SPEC" drift &
  pid=$!
  while kill -STOP "$pid" 2>/dev/null; do
    sleep 0.45
    kill -CONT "$pid" 2>/dev/null || break
    sleep 0.05
  done
  wait "$pid"
}

log "a starved controller"
for _ in $(seq "$runs"); do run_expect 0 starved_drift; done

log "a slow link"
echo "  ProxyCommand $TESTS/tools/slow-link %h %p 150 0" >>"$LAB_DIR/ssh_config"
assert_contains "$(ssh -G -F "$LAB_DIR/ssh_config" h1)" slow-link
for _ in $(seq "$runs"); do run_expect 0 quorate drift; done
