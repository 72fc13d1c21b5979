#!/usr/bin/env bash
# Options that the new version rejects, in an adopted cluster: in a multi-line unit and its environment file, in a
# packaged unit, and in etcd's config file. They are refused, rewritten in place or by a drop-in, and restored by a
# rollback, with no other change to the files. Options that the spec declares are set in the same places, and the
# members restart with them.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"

drop_in=/etc/systemd/system/etcd.service.d/zz-quorate.conf
variables_drop_in=${drop_in%/*}/00-quorate-environment.conf
unit=/etc/systemd/system/etcd.service
packaged=/usr/lib/systemd/system/etcd.service
environment=/etc/default/etcd
config=/etc/etcd.yml

# Sets old-version options: on h1 in the unit (command and variable) and in an environment file, on h2 in a unit under
# /usr/lib (command and variable), and on h3 in a config file.
# shellcheck disable=SC2016 # the hosts expand these
with_options() {
  on_host h1 "sed -i 's|^ExecStart=.*|EnvironmentFile=$environment\nEnvironment=ETCD_LOG_OUTPUT=stderr\n&\n  --debug=\"true\" \\\\|' $unit &&
    printf '# ours\nGOGC=80\nETCD_EXPERIMENTAL_BACKEND_BBOLT_FREELIST_TYPE=\"map\"\n' >$environment && chmod 640 $environment"
  # shellcheck disable=SC2153 # from etcd.env
  on_host h2 "sed 's|^ExecStart=.*|Environment=GOGC=70 ETCD_DEBUG=true\n&\n  --log-output=stderr --logger=zap \\\\|' $unit >$packaged && rm $unit &&
    systemctl daemon-reload && systemctl enable $UNIT"
  on_host h3 "{ echo '# by hand'; sed -n '/^ExecStart=/,/[^\\\\]\$/p' $unit | tr -d '\\\\\"' | tr ' ' '\\n' |
    sed -n 's/^--\\([a-z-]*\\)=\\(.*\\)\$/\\1: \"\\2\"/p'; echo 'debug: true   # for a while'; } >$config &&
    sed -i '/^ExecStart=/,/[^\\\\]\$/c ExecStart=$BINARY --config-file=$config' $unit"
  local host
  for host in h1 h2 h3; do
    # shellcheck disable=SC2153 # from etcd.env
    on_host "$host" "systemctl daemon-reload && systemctl restart $UNIT"
    wait_for 60 "$host is up again" on_host "$host" systemctl is-active "$UNIT"
  done
}

# Prints every affected file, with its mode and owner.
files() {
  on_host h1 "cat $unit $environment; stat -c '%a %U' $unit $environment"
  on_host h2 "cat $packaged; cat ${drop_in%/*}/* 2>&1"
  on_host h3 "cat $config; stat -c '%a %U' $config"
}
# Prints whether systemd needs a reload, and the command line of the running member.
started_with() { on_host "$1" "systemctl show -p NeedDaemonReload $UNIT; tr '\\0' '\\n' </proc/\$(systemctl show -p MainPID --value $UNIT)/cmdline"; }

"$TESTS/fixtures/release-dir" "$RELEASES" 3.4.23 3.5.37
start_lab 3
lab_etcd 3.4.23 --config flags
# An empty database would block the upgrade to 3.5.
"${IN_NET[@]}" curl -fsS -m 5 -o /dev/null http://10.77.0.11:2379/v3/kv/put -d '{"key": "YQ==", "value": "YQ=="}'
with_options
use_lab_spec settings adopt
before=$(files)

log "refused, with the suggested change"
run_expect 1 quorate plan -var release=3.5.37
for word in "--debug is set as an argument" "--log-output is set as an argument" "+++ $unit" "+++ $drop_in" \
  "+++ $environment" "+++ $variables_drop_in"; do
  assert_contains "$OUT$ERR" "$word"
done

log "rewritten, then rolled back"
run_expect 0 quorate apply -auto-approve -var release=3.5.37 -var settings_policy=rewrite -var hold_before=no-return
assert_contains "$OUT" "the spec sets hold_before"
run_expect 0 quorate rollback -auto-approve -var release=3.5.37 -var settings_policy=rewrite
assert_eq "$(files)" "$before" "the files after the rollback"

log "rewritten"
apply 3.5.37 -var settings_policy=rewrite
after=$(sed -e 's/--debug="true"/--log-level=debug/' -e 's/^debug: true /log-level: "debug" /' -e 's/EXPERIMENTAL_BACKEND/BACKEND/' \
  -e 's/LOG_OUTPUT=/LOG_OUTPUTS=/' <<<"$before" | grep -v "^cat: ")
assert_eq "$(files | grep -v "^cat: " | sed '/^# By quorate/,/^ExecStart=.*--log-outputs=stderr --logger=zap/d')" "$after" \
  "the files after the upgrade"
assert_contains "$(started_with h1)" "--log-level=debug"
assert_contains "$(on_host h1 "tr '\\0' '\\n' </proc/\$(systemctl show -p MainPID --value $UNIT)/environ")" ETCD_BACKEND_BBOLT_FREELIST_TYPE=map
assert_contains "$(started_with h2)" "--log-outputs=stderr"
assert_eq "$(on_host h2 systemctl show -P Environment "$UNIT")" "GOGC=70 ETCD_LOG_LEVEL=debug" "the variables of h2"
for host in h1 h2 h3; do assert_contains "$(started_with "$host")" "NeedDaemonReload=no"; done

log "declared options"
declared=(-var settings_policy=rewrite -var 'settings={"snapshot-count"="5000","log-level"="warn"}')
run_expect 0 quorate apply -auto-approve -var release=3.5.37 "${declared[@]}"
assert_contains "$OUT" "restart on 3.5.37 with new options"
for host in h1 h2; do assert_contains "$(started_with "$host")" --snapshot-count=5000; done
assert_contains "$(started_with h1)" --log-level=warn
assert_eq "$(on_host h2 systemctl show -P Environment "$UNIT")" "GOGC=70 ETCD_LOG_LEVEL=warn" "the variables of h2"
assert_contains "$(on_host h3 "cat $config")" 'log-level: "warn"   # for a while'
assert_contains "$(on_host h3 "cat $config")" 'snapshot-count: 5000'
for host in h1 h2 h3; do assert_contains "$(started_with "$host")" "NeedDaemonReload=no"; done
run_expect 0 quorate plan -detailed-exitcode -var release=3.5.37 "${declared[@]}"
