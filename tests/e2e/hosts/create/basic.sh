#!/usr/bin/env bash
# Creates a cluster of systemd units on empty hosts. Upgrades it by one minor version, and checks that
# creation is refused on hosts with traces of an existing member.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

# Removes everything that quorate or the test put on a host.
clear_host() {
  on_host "$1" 'systemctl --quiet disable --now etcd.service 2>/dev/null || true
    rm -rf /etc/systemd/system/etcd.service /var/lib/etcd* /usr/local/bin/etcd* /usr/local/lib/quorate
    systemctl daemon-reload; systemctl reset-failed'
}

# not_created WORD...: checks that creation is refused and that no host gets a unit.
not_created() {
  local word host
  run_expect 1 quorate apply -auto-approve -var release=3.1.20
  assert_contains "$OUT$ERR" "Nothing was changed."
  for word in "$@"; do assert_contains "$OUT$ERR" "$word"; done
  for host in h1 h3; do
    run_expect 0 on_host "$host" 'test ! -e /etc/systemd/system/etcd.service && test ! -e /var/lib/etcd'
  done
}

existing_traces() {
  # Save a plan while all hosts are empty.
  run_expect 0 quorate plan -out="$WORK/new.plan" -var release=3.1.20
  log "h2 runs etcd in another unit"
  lab_etcd 3.1.20 --hosts h2 --unit other.service --data /var/lib/other
  not_created "h2" "a running etcd, pid"
  start_writer other "http://10.77.0.12:2379"
  stop_writer other
  "$TESTS/lab/remove-etcd"
  log "h2 has a stopped member with another unit and path"
  lab_etcd 3.1.20 --hosts h2 --unit kv.service --binary /opt/kv/etcd-v3.1.20 --data /var/lib/docker/volumes/infra_etcd/_data
  on_host h2 systemctl stop kv.service
  not_created "h2" "/etc/systemd/system/kv.service, which starts etcd" "member data in /var/lib/docker/volumes/infra_etcd/_data"
  run_expect 1 quorate apply "$WORK/new.plan"
  assert_contains "$OUT$ERR" "/etc/systemd/system/kv.service, which starts etcd"
  "$TESTS/lab/remove-etcd"
  log "h2 has member data but no unit"
  on_host h2 'mkdir -p /var/lib/etcd/member/snap /var/lib/etcd/member/wal && echo x >/var/lib/etcd/member/snap/db'
  not_created "h2" "/var/lib/etcd"
  run_expect 0 on_host h2 test -s /var/lib/etcd/member/snap/db
  clear_host h2
  log "the same at another path, with a separate WAL directory"
  on_host h2 'mkdir -p /data/kv/member/snap /data/wal && echo x >/data/kv/member/snap/db && echo x >/data/wal/0-0.wal'
  not_created "h2" "member data in /data/kv"
  on_host h2 rm -r /data
  log "h2 has member data in a container layer"
  on_host h2 'mkdir -p /var/lib/docker/overlay2/0a1b/diff/default.etcd/member/snap'
  not_created "h2" "member data in /var/lib/docker/overlay2/0a1b/diff/default.etcd"
  on_host h2 rm -r /var/lib/docker
  log "h2 has a drop-in without its unit"
  on_host h2 'mkdir /etc/systemd/system/etcd.service.d &&
    printf "[Service]\nExecStart =\nExecStart = /opt/etcd/etcd --name x\n" >/etc/systemd/system/etcd.service.d/override.conf'
  not_created "h2" "/etc/systemd/system/etcd.service.d/override.conf, which starts etcd"
  on_host h2 rm -r /etc/systemd/system/etcd.service.d
  log "h2 has a unit with the same name that was never started"
  on_host h2 'printf "[Service]\nExecStart=/bin/true\n" >/etc/systemd/system/etcd.service && systemctl daemon-reload'
  not_created "h2" "etcd.service"
  assert_contains "$(on_host h2 cat /etc/systemd/system/etcd.service)" "ExecStart=/bin/true"
  clear_host h2
  log "h2 has a program called etcd at the new binary's path"
  on_host h2 cp /bin/true /usr/local/bin/etcd
  not_created "h2" "/usr/local/bin/etcd already exists and does not identify itself as etcd"
  run_expect 1 quorate apply "$WORK/new.plan"
  run_expect 0 on_host h1 test ! -e /usr/local/lib/quorate
  on_host h2 rm /usr/local/bin/etcd
  log "the data disk of h2 is not mounted"
  on_host h2 'echo "/dev/sdz1 /var/lib/etcd ext4 nofail 0 2" >>/etc/fstab'
  not_created h2 "/etc/fstab lists a disk for /var/lib/etcd that is not mounted"
  on_host h2 'sed -i /sdz1/d /etc/fstab'
  log "h2 is unreachable"
  "$TESTS/lab/power" h2 off
  not_created "h2"
  "$TESTS/lab/power" h2 on
  wait_for 60 "h2 is back" on_host h2 true
}

# The account is created with the members, so it cannot have been given access to the keys beforehand.
keys_of_root() {
  local host settings='cert-file = "/etc/new.crt", key-file = "/etc/new.key"'
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=new -keyout "$WORK/new.key" \
    -addext subjectAltName=IP:10.77.0.11,IP:10.77.0.12,IP:10.77.0.13 -out "$WORK/new.crt" 2>"$WORK/openssl"
  for host in h1 h2 h3; do
    on_host "$host" 'cat >/etc/new.crt' <"$WORK/new.crt"
    on_host "$host" 'umask 077; cat >/etc/new.key' <"$WORK/new.key"
  done
  cp "$SPEC/cluster.hcl" "$WORK/plain.hcl"
  sed -i "s|snapshot-count = 5000|snapshot-count = 5000, $settings|" "$SPEC/cluster.hcl"
  run_expect 1 on_host h2 id -u etcd
  not_created h2 "/etc/new.key: the account etcd that runs the member cannot read it" "useradd --system"
  for host in h1 h2 h3; do on_host "$host" 'chmod 644 /etc/new.key'; done
  run_expect 2 quorate plan -detailed-exitcode -var release=3.1.20
  cp "$WORK/plain.hcl" "$SPEC/cluster.hcl"
}

as_declared() {
  local unit
  assert_eq "$(on_host "$1" 'systemctl is-active etcd.service; systemctl is-enabled etcd.service' | xargs)" \
    "active enabled" "the unit on $1"
  assert_eq "$(on_host "$1" stat -c %U:%a /var/lib/etcd)" etcd:700 "data directory on $1"
  assert_eq "$(on_host "$1" stat -c %U:%a /usr/local/bin/etcd)" root:755 "binary on $1"
  # shellcheck disable=SC2016 # the host expands it
  assert_eq "$(on_host "$1" 'stat -c %U /proc/$(systemctl show -p MainPID --value etcd.service)')" etcd "process owner on $1"
  unit=$(on_host "$1" cat /etc/systemd/system/etcd.service)
  assert_contains "$unit" "snapshot-count=5000"
}

created() {
  log "create"
  # Simulate a dedicated data disk.
  on_host h1 mkdir -p /var/lib/etcd/lost+found
  apply 3.1.20
  each_lab_host as_declared
}

upgraded() {
  log "upgrade"
  local urls="http://10.77.0.11:2379,http://10.77.0.12:2379,http://10.77.0.13:2379"
  put_data_v2 "http://10.77.0.11:2379"
  start_writer created "$urls"
  apply 3.2.32
  stop_writer created
  each_lab_host as_declared
  # A member of an existing cluster is never recreated with empty data.
  on_host h2 'systemctl stop etcd.service && rm -rf /var/lib/etcd'
  run_expect 1 quorate apply -auto-approve -var release=3.2.32
  run_expect 0 on_host h2 test ! -e /var/lib/etcd/member
}

# A creation that failed on a mistake in the spec resumes once the mistake is fixed.
fixed_creation() {
  on_host h1 mkdir -p /var/lib/etcd/lost+found
  cp "$SPEC/cluster.hcl" "$WORK/right.hcl"
  sed -i 's/snapshot-count = 5000/snapshot-count = 5000, log-outputs = "\/no\/such\/log"/' "$SPEC/cluster.hcl"
  run_expect 1 quorate apply -auto-approve -var release=3.5.37
  assert_contains "$OUT" 'exits at startup'
  cp "$WORK/right.hcl" "$SPEC/cluster.hcl"
  apply 3.5.37
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32 3.5.37
start_lab 3
use_lab_spec created create
existing_traces
log "keys that only root can read"
keys_of_root
created
upgraded
log "a creation with a mistake in the spec"
each_lab_host clear_host
use_lab_spec fixed create
fixed_creation
