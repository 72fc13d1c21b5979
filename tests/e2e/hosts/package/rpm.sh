#!/usr/bin/env bash
# rpm installs the RPM, which then upgrades a cluster. An upgrade of the package keeps its timer, and removal stops the
# timer and keeps the state. The host is Debian, so a stand-in package tells rpm what dpkg has installed.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support package

# Provides the documented requirements and the debug build's libraries, so any other requirement fails the test.
build_stand_in() {
  cat >"$WORK/base.spec" <<SPEC
Name: base
Version: 1
Release: 1
Summary: Stand-in for the distribution
License: MIT
Provides: /bin/sh /usr/bin/ssh /usr/sbin/useradd ca-certificates rtld(GNU_HASH)
$(rpm -qp --requires "$WORK"/dist/*.rpm | sed -n '/\.so\./s/^/Provides: /p')
%description
%files
SPEC
  run_expect 0 rpmbuild -bb --define "_topdir $WORK/base" "$WORK/base.spec"
}

home=/var/lib/quorate
timer=quorate-drift@prod.timer
timer_link=/etc/systemd/system/timers.target.wants/$timer
install=$(install_command "rpm -U")

run_expect 0 "$REPO/.ci/package" --out "$WORK/dist" --binary "$QUORATE" rpm
build_stand_in
LAB_PACKAGES=rpm start_lab 4
lab_etcd 3.5.33 --hosts "h1 h2 h3"
tar -C "$WORK" -cf - dist base/RPMS | on_host h4 tar -xf -

log "rpm checks the requirements"
run_expect 1 on_host h4 "cd dist && $install"
assert_contains "$ERR" "ca-certificates is needed by quorate"

log "install on h4"
run_expect 0 on_host h4 'rpm -U base/RPMS/*/*.rpm'
run_expect 0 on_host h4 "cd dist && $install"
assert_not_contains "$OUT$ERR" "scriptlet failed"
run_expect 0 on_host h4 rpm --verify quorate
assert_eq "$(on_host h4 "rpm -q --queryformat '%{VERSION}' quorate")" "$(quorate_version | tr - '~')" "the package's version"
run_expect 0 on_host h4 ls /usr/share/{man/man1/quorate-plan.1.gz,zsh/site-functions/_quorate}

log "upgrade from h4"
start_writer client "$ENDPOINTS"
upgrade_as_service_account 3.6.14
stop_writer client

log "the drift timer"
on_host h4 systemctl enable --now "$timer"
on_host h4 systemctl start quorate-drift@prod.service
assert_contains "$(on_host h4 cat $home/metrics/prod.prom)" 'cluster="adopted"'

log "a reinstall, which runs the scriptlets as an upgrade does, keeps the timer"
run_expect 0 on_host h4 'rpm -vv --reinstall dist/*.rpm'
assert_contains "$ERR" "%preun(quorate"
run_expect 0 on_host h4 systemctl is-active "$timer"
run_expect 0 on_host h4 test -L "$timer_link"

log "removal keeps the state"
run_expect 0 on_host h4 rpm -e quorate
run_expect 1 on_host h4 test -e /usr/bin/quorate
run_expect 1 on_host h4 test -L "$timer_link"
run_expect 0 on_host h4 test -d $home/prod/.quorate
assert_eq "$(on_host h4 "systemctl is-active $timer || true")" inactive "the timer"
