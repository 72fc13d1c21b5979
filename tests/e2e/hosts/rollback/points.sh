#!/usr/bin/env bash
# Rolls all members back to their rollback points over SSH, in an adopted cluster (systemd, a sudo user, TLS, and a
# space in the data directory's name). Quorate is killed once the first member has its old data again, and that host is
# power-cycled, so that systemd starts the member. The rollback must then finish from the marker files alone.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
accept revisions-go-back

# shellcheck disable=SC2153 # from etcd.env
lab_endpoint() { tr , '\n' <<<"$ENDPOINTS" | sed -n "${1#h}p"; }
runs_version() { "${IN_NET[@]}" curl -fsS -m 5 "${CURL_TLS[@]}" "$(lab_endpoint "$2")/version" | grep "\"etcdserver\":\"$1\""; }
reports_healthy() { "${IN_NET[@]}" curl -fsS -m 5 "${CURL_TLS[@]}" "$(lab_endpoint "$1")/health" | grep true; }
owner_and_mode() { on_host "$1" "stat -c '%U:%G %a' '$DATA' '$DATA/member' '$BINARY'"; }
runs_something() { on_host "$1" "systemctl show -p MainPID '$UNIT' | grep '=[1-9]'"; }
no_marker() { assert_not_printed '[.]quorate-(replacing$|in-)' on_host "$1" "ls -d '$DATA'*"; }

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
start_lab 3 --tls
lab_etcd 3.1.20 --config flags --tls --user etcd --data "/srv/etcd data"
put_data_v2 "$(lab_endpoint h1)"
before=$(data_v2 "$(lab_endpoint h2)")
each_lab_host owner_and_mode >"$WORK/owners.before"
use_lab_spec back adopt-all 'user = "deploy"' 'become = "sudo"' 'data_dir = "/srv/etcd data"' \
  'client = { ca = "/etc/etcd/pki/ca.crt", cert = "/etc/etcd/pki/client.crt", key = "/etc/etcd/pki/client.key" }'
apply 3.2.32
"${IN_NET[@]}" curl -fsS -m 5 -o /dev/null "${CURL_TLS[@]}" -X PUT -d value=late "$(lab_endpoint h1)/v2/keys/data/late"
run_expect 1 quorate rollback -auto-approve -var release=3.2.32
assert_contains "$OUT" " rollback -var release=3.2.32 -points -to=3.1.20"

log "killed once h1 has its old data again"
in_background rollback -points -auto-approve -var release=3.2.32
journal_reaches "$RUN" 1 "$(entry_of outcome replace-binary)"
kill -9 "$RUN"
wait "$RUN" 2>/dev/null || true
run_expect 1 quorate plan -var release=3.2.32
assert_contains "$OUT$ERR" replacement-under-way

log "h1 is power-cycled"
"$TESTS/lab/power" h1 cycle
# Without a quorum, the member never reports that it is ready.
wait_for 60 "systemd has started the member on h1" runs_something h1
rm -rf "$SPEC/.quorate"
run_expect 0 quorate rollback -auto-approve -var release=3.2.32
note_done
assert_contains "$OUT" "data is consistent on 3 members, compared key by key"
each_lab_host runs_version 3.1.20 >"$WORK/versions"
each_lab_host reports_healthy >"$WORK/health"
each_lab_host no_marker
assert_eq "$(data_v2 "$(lab_endpoint h3)")" "$before" "v2 data"
each_lab_host owner_and_mode >"$WORK/owners.after"
diff "$WORK/owners.before" "$WORK/owners.after" || fail "owners or modes have changed"
assert_no_changes 3.1.20
run_expect 0 quorate rollback -auto-approve -var release=3.2.32
assert_contains "$OUT" "Nothing to roll back."
