#!/usr/bin/env bash
# A host whose /run is full can hold no lock and no restart timer. Backups go on, `drift` reports it, and its member is not stopped.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support containers

start_lab 3
lab_etcd 3.5.37
"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
import_lab prod "-release=file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz"
lab_etcdctl put fruit apple >/dev/null
# shellcheck disable=SC2016 # the host expands it
fill='mount -o remount,size=$(($(df -k --output=used /run | tail -1) + 64))k /run; head -c 20000000 /dev/zero >/run/filler; true'
free='rm /run/filler && mount -o remount,size=500m /run'

for host in h1 h2 h3; do
  log "on $host, which may be the leader"
  on_host $host "$fill" 2>/dev/null
  run_expect 0 quorate backup
  run_expect 2 quorate drift -json
  assert_eq "$(json "$WORK/OUT" '[.drift.findings[] | .check + "=" + .member] | join(" ")')" "member-restartable=$host" "the findings"
  on_host $host "$free"
done
run_expect 0 quorate drift

log "it fills up during a run, just before the stop"
add_to_cluster 'hook "before_stop" {\n    command = ["/root/fill"]\n  }'
for host in h1 h2 h3; do printf '#!/bin/sh\n%s\n' "$fill" | on_host $host 'cat >/root/fill && chmod 755 /root/fill'; done
before=$(etcd_processes)
run_expect 1 quorate restart -auto-approve
assert_contains "$OUT$ERR" "restart timer cannot be armed"
assert_output "$before" "the processes" etcd_processes
