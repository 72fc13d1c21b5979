#!/usr/bin/env bash
# Repairs and grows an adopted cluster with TLS, a template unit, a separate WAL directory and a log file.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
start_lab 4 --tls
for host in h1 h2 h3 h4; do on_host "$host" '{ id etcd || useradd --system --user-group etcd; } && install -d -o etcd /srv/wal'; done
lab_etcd 3.5.37 --tls --hosts "h1 h2 h3" --config env --unit etcd@HOST.service --user etcd --data /var/lib/etcd/data \
  --set wal-dir=/srv/wal/etcd --set log-outputs=/var/log/etcd/etcd.log --unit-line ProtectSystem=strict \
  --unit-line StateDirectory=etcd --unit-line LogsDirectory=etcd --unit-line ReadWritePaths=/srv/wal
SPEC=$WORK/spec
mkdir "$SPEC"
run_expect 0 quorate import "-ssh-config=$LAB_DIR/ssh_config" "-release=file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz" 10.77.0.11

add_to_spec() { sed -i "\$i\\  $1" "$SPEC/cluster.hcl"; }
add_to_spec 'rollout { soak = "0s" }'
host_etcdctl h3 put key value
listed=$(host_etcdctl h3 member list)

log "a peer certificate that the others reject"
on_host h2 'cd /etc/etcd/pki && cp -a . /root/pki && openssl req -x509 -newkey rsa:2048 -nodes -keyout /root/key -out /root/crt \
  -subj /CN=h2 -addext subjectAltName=IP:10.77.0.12 2>/dev/null && cat /root/key >peer.key && cat /root/crt >peer.crt'
run_expect 1 quorate apply -auto-approve -replace=h2
assert_contains "$OUT$ERR" "h2 cannot reach any peer in a trial start"
on_host h2 'cp -a /root/pki/. /etc/etcd/pki'

log "a log file that the account cannot open"
on_host h2 'mv /var/log/etcd/etcd.log /root/ && mkdir /var/log/etcd/etcd.log'
run_expect 1 quorate apply -auto-approve -replace=h2
assert_contains "$OUT$ERR" "h2 exits in a trial start"
assert_eq "$(host_etcdctl h3 member list)" "$listed" "the member list"
on_host h2 'rmdir /var/log/etcd/etcd.log'

log "a lost WAL leads to a replacement"
on_host h1 'systemctl stop etcd@h1 && rm -r /srv/wal/etcd'
run_expect 1 quorate apply -auto-approve
assert_contains "$OUT$ERR" "-replace=h1"
run_expect 0 quorate apply -auto-approve -replace=h1

log "a new member needs its own instance, and gets the files of the member that has just rejoined"
tar -cf - -C "$LAB_DIR/pki" ca.crt -C h4 . |
  on_host h4 'mkdir -p /etc/etcd/pki && tar -C /etc/etcd/pki --no-overwrite-dir -xf - && chown -R etcd: /etc/etcd/pki'
add_to_spec 'member "h4" {\n    address = "10.77.0.14"\n  }'
run_expect 1 quorate plan
assert_contains "$OUT$ERR" 'unit = "etcd@h4.service"'
sed -i 's/^  member "h4" {$/&\n    unit = "etcd@h4.service"/' "$SPEC/cluster.hcl"
run_expect 0 quorate apply -auto-approve
assert_contains "$(on_host h4 systemctl cat etcd@h4)" ProtectSystem=strict
assert_eq "$(host_etcdctl h3 get key --print-value-only)" value

log "a database that was moved aside without its WAL is not offered"
for host in h1 h2 h3 h4; do on_host "$host" "systemctl stop etcd@$host && rm -r /var/lib/etcd/data/member /srv/wal/etcd"; done
run_expect 1 quorate recover -from=h1 -auto-approve
assert_contains "$OUT$ERR" "If all data is lost"
