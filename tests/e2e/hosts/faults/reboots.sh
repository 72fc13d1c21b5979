#!/usr/bin/env bash
# Hosts lose power while their member is being upgraded: when it is stopped, swapped or starting. systemd starts
# whichever binary is installed, apply finishes, and the writing client loses nothing. A unit that is not enabled gets a
# warning.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support faults

is_healthy() { "${IN_NET[@]}" curl -fsS -m 2 "http://10.77.0.1${1#h}:2379/health" | grep true; }
all_healthy() { is_healthy h1 && is_healthy h2 && is_healthy h3; }
version_of() { "${IN_NET[@]}" curl -fsS -m 2 "http://10.77.0.1${1#h}:2379/version" | text_field etcdserver; }

# loses_power ENTRY EFFECT: power-cycles the current member's host at that journal entry.
loses_power() {
  local host status=0
  begin 3.2.32
  suspend_at "$1" "$2"
  host=$(current_member)
  "$TESTS/lab/power" "$host" cycle
  wait_for 60 "$host is back" on_host "$host" true
  wait_for 60 "$host is healthy" is_healthy "$host"
  resume
  wait "$APPLY" || status=$?
  [[ $status == 0 || $status == 1 ]] || fail "apply exited with $status: $(tail -n 30 "$WORK/apply")"
  stops=$(stopped_members | wc -w)
  assert_at_most "$stops" 3 "stops, of $(stopped_members)"
  wait_for 30 "all are healthy" all_healthy
  echo "note: power lost at $1 $2 on $host: apply exited with $status; then $(for h in h1 h2 h3; do version_of $h; done | xargs)"
}

not_enabled() {
  on_host h3 'systemctl --quiet disable etcd.service'
  run_expect 2 quorate plan -detailed-exitcode -var release=3.2.32
  assert_contains "$OUT" "etcd.service is not enabled on h3, so the member stays down after a reboot"
  on_host h3 'systemctl --quiet enable etcd.service'
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
start_lab 3
lab_etcd 3.1.20 --config flags --user etcd
use_lab_spec reboots adopt
# shellcheck disable=SC2153 # from etcd.env
start_writer reboots "$ENDPOINTS" "${WRITER_TLS[@]}"
log "a unit that is not enabled"
not_enabled
log "power lost while the member is stopped"
loses_power outcome stop
log "power lost after the swap"
has_no_changes() { quorate plan -detailed-exitcode -var release=3.2.32; }
has_no_changes >/dev/null || loses_power outcome swap-binary
log "power lost during the start"
has_no_changes >/dev/null || loses_power intent start
has_no_changes >/dev/null || apply 3.2.32
for host in h1 h2 h3; do assert_eq "$(version_of "$host")" 3.2.32 "version of $host"; done
stop_writer reboots
