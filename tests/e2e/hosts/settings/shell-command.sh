#!/usr/bin/env bash
# etcd as packaged for RHEL 7, where a shell passes as arguments the variables that etcd also reads itself. From 3.4 on,
# etcd exits if an option is set both ways. The upgrade is refused with a suggested change. With settings = "rewrite",
# the arguments are removed and the option that keeps serving v2 keys is added to the environment file. systemctl and
# journalctl behave like systemd 219.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

drop_in=/etc/systemd/system/etcd.service.d/zz-quorate.conf
packaged=/usr/lib/systemd/system/etcd.service
environment=/etc/default/etcd
v2_key=http://10.77.0.11:2379/v2/keys/network

# Installs the unit from etcd-3.3.11-2.el7, adjusted to the lab's environment file path.
install_rhel_7_unit() {
  local host
  # shellcheck disable=SC2016 # systemd and a shell on the host expand these
  printf '%s\n' '[Unit]' 'Description=Etcd Server' 'After=network.target' 'After=network-online.target' 'Wants=network-online.target' '' \
    '[Service]' 'Type=notify' 'WorkingDirectory=/var/lib/etcd/' 'EnvironmentFile=-/etc/default/etcd' 'User=etcd' \
    '# set GOMAXPROCS to number of processors' \
    'ExecStart=/bin/bash -c "GOMAXPROCS=$(nproc) /usr/bin/etcd --name=\"${ETCD_NAME}\" --data-dir=\"${ETCD_DATA_DIR}\" --listen-client-urls=\"${ETCD_LISTEN_CLIENT_URLS}\""' \
    'Restart=on-failure' 'LimitNOFILE=65536' '' '[Install]' 'WantedBy=multi-user.target' >"$WORK/unit"
  for host in h1 h2 h3; do
    on_host "$host" "cd /usr/local/bin && install /dev/stdin systemctl && ln systemctl journalctl" <"$TESTS/lab/systemd-219"
    on_host "$host" "cat >$packaged && rm /etc/systemd/system/etcd.service && systemctl daemon-reload &&
      systemctl enable etcd.service && systemctl restart etcd.service" <"$WORK/unit"
    wait_for 60 "$host is up again" on_host "$host" systemctl is-active etcd.service
  done
}
arguments() { on_host "$1" "tr '\\0' ' ' </proc/\$(systemctl show -p MainPID --value etcd.service)/cmdline"; }

"$TESTS/fixtures/release-dir" "$RELEASES" 3.3.27 3.4.23
start_lab 3
lab_etcd 3.3.27 --config env --binary /usr/bin/etcd --user etcd
install_rhel_7_unit
assert_contains "$(arguments h1)" "--name=h1"
use_lab_spec rhel adopt 'soak = "0s"' 'verify = "hash"'
"${IN_NET[@]}" curl -fsS -m 5 -o /dev/null -X PUT "$v2_key" -d value=10.9.0.0/16
files() { for host in h1 h2 h3; do on_host "$host" "cat $packaged $environment; find /etc/systemd/system -path '*/etcd.service.d/*.conf'"; done; }
before=$(files)

log "a data directory that was changed in the environment file"
on_host h1 "printf '%s\n' \"NOTE=it's moved\" 'ETCD_DATA_DIR = /srv/moved' >>$environment"
run_expect 1 quorate plan -var release=3.4.23 -var settings_policy=rewrite
assert_contains "$OUT$ERR" data-at-next-start
assert_contains "$OUT$ERR" /srv/moved
on_host h1 "sed -i /moved/d $environment"

log "refused, with the suggested change"
run_expect 1 quorate plan -var release=3.4.23
# shellcheck disable=SC2016 # literal text from the unit
for word in option-in-one-place "name is set both as an argument" "+++ $drop_in" '+ExecStart=/bin/bash -c "GOMAXPROCS=$(nproc) /usr/bin/etcd"'; do
  assert_contains "$OUT$ERR" "$word"
done

log "rewritten, then rolled back"
run_expect 0 quorate apply -auto-approve -var release=3.4.23 -var settings_policy=rewrite -var hold_before=no-return
run_expect 0 quorate rollback -auto-approve -var release=3.4.23 -var settings_policy=rewrite
for host in h1 h2 h3; do assert_contains "$(arguments "$host")" "--name=$host"; done
assert_eq "$(files)" "$before" "the files after the rollback"

log "rewritten"
apply 3.4.23 -var settings_policy=rewrite
for host in h1 h2 h3; do assert_eq "$(arguments "$host")" "/usr/bin/etcd " "the command line on $host"; done
assert_contains "$(on_host h1 cat "$environment")" ETCD_ENABLE_V2=true
assert_contains "$("${IN_NET[@]}" curl -fsS -m 5 "$v2_key")" 10.9.0.0/16

log "a member that exits at startup"
on_host h3 "echo ETCD_MAX_WALS=abc >>$environment && { systemctl restart etcd.service || true; } 2>/dev/null"
has_failed() { [[ $(on_host h3 systemctl is-active etcd.service) == failed ]]; }
wait_for 60 "systemd has given up on h3" has_failed
quorate status -var release=3.4.23 >"$WORK/status" 2>&1 || true
assert_contains "$(cat "$WORK/status")" ETCD_MAX_WALS
