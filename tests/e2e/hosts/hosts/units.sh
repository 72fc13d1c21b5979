#!/usr/bin/env bash
# Hosts with varied setups: a binary that is a link, belongs to a package, or has another owner and mode; units with
# drop-ins, wrappers and Restart=always; read-only and noexec file systems; a memory limit; and a second etcd. Each
# setup is preserved, refused or rolled back, and the second etcd is never touched.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support faults
accept undone-by-owner

store=/usr/local/lib/quorate
is_healthy() { "${IN_NET[@]}" curl -fsS -m 2 "http://10.77.0.1${1#h}:2379/health" | grep true; }
all_healthy() { is_healthy h1 && is_healthy h2 && is_healthy h3; }
version_of() { "${IN_NET[@]}" curl -fsS -m 2 "http://10.77.0.1${1#h}:2379/version" | text_field etcdserver; }
unit_started() { on_host "$1" systemctl show -p ActiveEnterTimestampMonotonic --value etcd.service; }
nothing_was_started() { assert_eq "$(each_lab_host unit_started)" "$started" "etcd start times after $1"; }
refused_on_host() {
  local word
  run_expect 1 quorate apply -auto-approve -var release=3.2.32
  for word in "$@"; do assert_contains "$OUT$ERR" "$word"; done
  nothing_was_started "$*"
}

a_second_etcd() {
  on_host h2 'mkdir -p /opt/second /srv/second && cp /usr/bin/etcd /opt/second/etcd &&
    systemd-run --quiet --unit=second.service /opt/second/etcd --name second --data-dir /srv/second \
      --listen-client-urls http://127.0.0.1:12379 --advertise-client-urls http://127.0.0.1:12379 \
      --listen-peer-urls http://127.0.0.1:12380 --initial-advertise-peer-urls http://127.0.0.1:12380 \
      --initial-cluster second=http://127.0.0.1:12380'
  wait_for 20 "the second etcd accepts a write" on_host h2 'curl -fsS -m 2 -X PUT -d value=mine http://127.0.0.1:12379/v2/keys/whose'
  second=$(what_is_second)
}
# shellcheck disable=SC2016 # the host expands it
what_is_second() {
  on_host h2 'systemctl show -p MainPID -p ActiveEnterTimestampMonotonic second.service
    sha256sum /opt/second/etcd; stat -c "%i %U %a" /opt/second/etcd /srv/second; curl -fsS -m 2 http://127.0.0.1:12379/version
    curl -fsS -m 2 http://127.0.0.1:12379/v2/keys/whose'
}

vary_hosts() {
  # A symbolic link, and a drop-in that sets a variable.
  on_host h1 'mkdir -p /opt/etcd-3.1.20 /etc/systemd/system/etcd.service.d && mv /usr/bin/etcd /opt/etcd-3.1.20/etcd &&
    ln -s /opt/etcd-3.1.20/etcd /usr/bin/etcd &&
    printf "[Service]\nEnvironment=ETCD_SNAPSHOT_COUNT=7000\n" >/etc/systemd/system/etcd.service.d/ours.conf'
  # Owned by a package, and started by a wrapper.
  on_host h2 'mkdir -p /root/p/DEBIAN /root/p/usr/bin && cp /usr/bin/etcd /root/p/usr/bin/etcd &&
    printf "Package: etcd-of-ours\nVersion: 3.1.20\nArchitecture: all\nMaintainer: us\nDescription: etcd\n" >/root/p/DEBIAN/control &&
    dpkg-deb -Znone --build /root/p /root/p.deb >/dev/null && dpkg -i /root/p.deb >/dev/null &&
    printf "#!/bin/sh\nulimit -n 9000\nexec /usr/bin/etcd \"\$@\"\n" >/opt/run-etcd && chmod 755 /opt/run-etcd &&
    sed -i "s|^ExecStart=/usr/bin/etcd|ExecStart=/opt/run-etcd|" /etc/systemd/system/etcd.service'
  # A different owner and mode.
  on_host h3 'chown root:etcd /usr/bin/etcd && chmod 750 /usr/bin/etcd'
  local host
  for host in h1 h2 h3; do
    on_host "$host" 'systemctl daemon-reload && systemctl restart etcd.service'
    wait_for 30 "all are healthy" all_healthy
  done
  assert_no_changes 3.1.20
}

refusals() {
  on_host h1 "mkdir -p $store && mount -t tmpfs -o noexec,mode=755 none $store"
  refused_on_host h1 noexec
  on_host h1 "mount -o remount,ro $store"
  refused 3.2.32 store-writable "$store is not writable"
  on_host h1 "umount $store"
  on_host h3 'mount --bind /usr/bin /usr/bin && mount -o remount,bind,ro /usr/bin'
  refused 3.2.32 binary-replaceable "the directory of /usr/bin/etcd is not writable"
  on_host h3 'umount -l /usr/bin'
  on_host h1 'echo "# changed" >>/etc/systemd/system/etcd.service'
  refused_on_host unit-reloaded "etcd.service changed on disk, but systemd has not reloaded it"
  on_host h1 'systemctl daemon-reload'
}

# Builds a fake 3.2.32 that uses more memory than a host has when it runs as a member. Otherwise it runs the real
# binary, which has the same path here and on the hosts.
memory_hog_release() {
  local host
  install -D -m 755 "$("$TESTS/fixtures/get" 3.2.32)/etcd" "$WORK/real/etcd"
  for host in h1 h2 h3; do
    on_host "$host" "mkdir -p $WORK/real && cat >$WORK/real/etcd && chmod -R 755 $WORK" <"$WORK/real/etcd"
  done
  BAD_REAL=$WORK/real/etcd bad_release "$WORK/hungry" EVERYWHERE=0 HANGS=1 EATS=900 'WHERE="/var/lib/etcd"'
}

out_of_memory() {
  local host
  for host in h1 h2 h3; do
    "$TESTS/lab/power" "$host" memory 500
  done
  memory_hog_release
  run_expect 1 quorate apply -auto-approve -var release=3.2.32 -var "releases=$WORK/hungry"
  JOURNAL=$(journal)
  host=$(stopped_members)
  assert_eq "$(rolled_back_members)" "$host" "rolled-back members"
  # systemd reports an OOM kill only with cgroup v2. With v1 it sees just a signal.
  grep -qE "killed by the kernel: out of memory|by the kernel's OOM killer" <<<"$(collapse_whitespace "$OUT")" ||
    fail "the output does not give the reason: $OUT"
  assert_contains "$OUT" "$host runs its old binary again"
  assert_eq "$(version_of "$host")" 3.1.20 "version of $host"
  for host in h1 h2 h3; do "$TESTS/lab/power" "$host" memory 8000; done
  wait_for 30 "all are healthy" all_healthy
}

a_start_that_fails() {
  local host host_down
  for host in h1 h2 h3; do
    on_host "$host" 'mkdir -p /etc/systemd/system/etcd.service.d &&
      printf "[Service]\nExecStartPre=/bin/sh -c \"echo the mount is missing; exit 3\"\n" >/etc/systemd/system/etcd.service.d/pre.conf && systemctl daemon-reload'
  done
  run_expect 1 quorate apply -auto-approve -var release=3.2.32
  JOURNAL=$(journal)
  host_down=$(stopped_members)
  assert_contains "$OUT" "the mount is missing"
  assert_eq "$(wc -w <<<"$host_down")" 1 "members stopped: $host_down"
  assert_contains "$OUT" " apply -var release=3.2.32"
  for host in h1 h2 h3; do
    on_host "$host" 'rm /etc/systemd/system/etcd.service.d/pre.conf && systemctl daemon-reload'
  done
  # A wrapper script hides the options while its member is stopped. Apply starts the other members itself.
  if [[ $host_down == h2 ]]; then
    on_host h2 'systemctl stop etcd.service'
    run_expect 1 quorate plan -var release=3.2.32
    assert_contains "$OUT$ERR" "the member's options cannot be observed"
    assert_contains "$OUT$ERR" "systemctl start etcd.service"
    on_host h2 'systemctl reset-failed etcd.service; systemctl start etcd.service'
  fi
}

setups_are_preserved() {
  local host
  assert_contains "$APPLIED" "belongs to the package etcd-of-ours"
  assert_eq "$(on_host h1 'stat -c %F /usr/bin/etcd; readlink /usr/bin/etcd' | xargs)" "symbolic link $store/3.2.32/etcd" "h1's binary"
  assert_eq "$(on_host h2 'stat -c %F:%U:%a /usr/bin/etcd')" "regular file:root:755" "h2's binary"
  assert_eq "$(on_host h3 'stat -c %U:%G:%a /usr/bin/etcd')" root:etcd:750 "h3's binary"
  for host in h1 h2 h3; do assert_eq "$(version_of "$host")" 3.2.32 "version of $host"; done
  # shellcheck disable=SC2016 # the host expands it
  assert_contains "$(on_host h1 'tr "\0" "\n" </proc/$(systemctl show -p MainPID --value etcd.service)/environ')" "ETCD_SNAPSHOT_COUNT=7000"
  # shellcheck disable=SC2016
  assert_contains "$(on_host h2 'cat /proc/$(systemctl show -p MainPID --value etcd.service)/limits')" 9000
  assert_eq "$(what_is_second)" "$second" "the second etcd"
}

# The package reinstalls the old binary: first while the member is running, then with a restart that causes a crash
# loop.
package_reinstalled() {
  local before
  before=$(unit_started h2)
  on_host h2 'dpkg -i /root/p.deb >/dev/null'
  run_expect 2 quorate drift -var release=3.2.32
  assert_contains "$OUT" "the file is 3.1.20"
  run_expect 0 quorate apply -auto-approve -var release=3.2.32
  assert_contains "$OUT" "dpkg-divert --local --no-rename --add /usr/bin/etcd"
  assert_contains "$(on_host h2 '/usr/bin/etcd --version')" 3.2.32
  assert_eq "$(unit_started h2)" "$before" "start time of h2"

  on_host h2 'sed -i "s|^ExecStart=/opt/run-etcd|ExecStart=/usr/bin/etcd|" /etc/systemd/system/etcd.service && systemctl daemon-reload &&
    dpkg -i /root/p.deb >/dev/null && systemctl stop etcd.service && systemctl --no-block start etcd.service'
  run_expect 2 quorate drift -var release=3.2.32
  assert_contains "$OUT" "the file is 3.1.20, which cannot start in a 3.2 cluster"
  run_expect 0 quorate apply -auto-approve -var release=3.2.32
  assert_eq "$(version_of h2)" 3.2.32 "version of h2"

  on_host h2 'dpkg-divert --local --no-rename --add /usr/bin/etcd >/dev/null && dpkg -i /root/p.deb >/dev/null'
  assert_no_changes 3.2.32
}

h3_status_has() {
  run_expect 2 quorate status -json -var release=3.2.32
  json "$WORK/OUT" '.status.members[] | select(.name == "h3") | .unwell' | grep -F "$1"
}
# The unit and its journal show how a member exited.
exit_reasons() {
  on_host h3 "systemctl stop etcd.service && mv '$DATA/member/wal' /srv/wal && mkdir '$DATA/member/wal'"
  h3_status_has "it was asked to stop" >/dev/null || fail "status does not report the manual stop: $OUT"
  on_host h3 'systemctl start etcd.service' || true
  wait_for 30 "status reports why it cannot start" h3_status_has "exited with status 1, after logging: member "
  on_host h3 "systemctl stop etcd.service && rmdir '$DATA/member/wal' && mv /srv/wal '$DATA/member/wal' &&
    systemctl reset-failed etcd.service; systemctl start etcd.service"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
start_lab 3
lab_etcd 3.1.20 --config flags --user etcd --binary /usr/bin/etcd --unit-line Restart=always
use_lab_spec units adopt
# shellcheck disable=SC2153 # from etcd.env
start_writer units "$ENDPOINTS" "${WRITER_TLS[@]}"
log "varied host setups"
a_second_etcd
vary_hosts
started=$(each_lab_host unit_started)
log "refusals"
refusals
log "out of memory"
out_of_memory
log "a start that fails with either binary"
a_start_that_fails
log "upgraded"
apply 3.2.32
setups_are_preserved
log "the package is reinstalled"
package_reinstalled
log "exit reasons"
exit_reasons
stop_writer units
