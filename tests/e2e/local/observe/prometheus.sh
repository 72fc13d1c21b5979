#!/usr/bin/env bash
# Tests the Prometheus and Alertmanager integration with the real tools. promtool checks the metrics and the rules in
# examples/drift, and an Alertmanager receives the alerts of `drift -every`, forwards them and resolves them.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

TOOLS=$("$TESTS/fixtures/prometheus-tools")
promtool() { "$TOOLS/promtool" "$@" >"$WORK/promtool" 2>&1; }

# The rule tests pass, and fail for each mutation of a rule.
rules() {
  local dir=$WORK/rules change
  log "$("$TOOLS/promtool" --version 2>&1 | sed -n 1p)"
  promtool check rules "$REPO/examples/drift/alerts.yaml" || fail "rules: $(cat "$WORK/promtool")"
  promtool test rules "$TESTS/specs"/alerts-test*.yaml || fail "rules: $(cat "$WORK/promtool")"
  mkdir -p "$dir/examples/drift" "$dir/tests/specs"
  cp "$TESTS/specs"/alerts-test*.yaml "$dir/tests/specs/"
  cp "$REPO/examples/drift/alerts.yaml" "$dir/examples/drift/"
  promtool test rules "$dir/tests/specs"/alerts-test*.yaml || fail "unchanged rules in another directory: $(cat "$WORK/promtool")"
  while read -r change; do
    sed "$change" "$REPO/examples/drift/alerts.yaml" >"$dir/examples/drift/alerts.yaml"
    assert_fails 1 "the mutation changes no rule: $change" cmp "$REPO/examples/drift/alerts.yaml" "$dir/examples/drift/alerts.yaml"
    promtool check rules "$dir/examples/drift/alerts.yaml" || fail "the mutation makes the rules invalid: $change: $(cat "$WORK/promtool")"
    assert_fails 1 "the tests do not detect the mutation: $change" promtool test rules "$dir/tests/specs"/alerts-test*.yaml
  done <<'CHANGES'
s/quorate_drift_up == 0/quorate_drift_up <= 1/
s/quorate_drift_up == 0/quorate_drift_up < 0/
s/for: 30m/for: 29m/
s/for: 30m/for: 31m/
s/> 3600/>= 3600/
s/> 3600/> 3660/
s/looked_at_seconds\[/looked_at_seconds{cluster="watched"}[/
s/for: 20m/for: 19m/
s/for: 20m/for: 21m/
s/backup-recent|log-current/backup-recent/
s/backup-recent|log-current/log-current/
s/> 2 \* 86400/> 3 * 86400/
/unless on (cluster) quorate_drift_finding{check/d
s/absent_over_time(\(.*\)\[1d\])/\1/
s/for: 1h/for: 59m/
s/for: 1h/for: 61m/
s/{severity="critical"} > 0 unless.*/{severity="critical"} > 0/
s/current"} > 0 unless.*/current"} > 0/
/="critical"} > 0/s/unless/unless on (cluster)/
/="warning",check/s/unless/unless on (cluster)/
/="critical"} > 0/s/muted == 1/muted == 0/
/="warning",check/s/muted == 1/muted == 0/
s/blocked == 1/blocked >= 0/
s/for: 15m/for: 16m/
s/> 12 \*/>= 12 */
s/pending == 1/pending >= 0/
s/for: 8d/for: 7d/
s/paused == 1/paused >= 0/
s/for: 6h/for: 7h/
s/{severity="critical"} > 0/{severity="critical"} >= 0/
/="warning",check/s/> 0/> 2/
s/finding{severity="warning",/finding{/
s/finding{severity="critical"} > 0/finding > 0/
s/< 14 \*/<= 14 */
s/< 14 \*/< 13 */
s/gt \$value 0.0/gt $value -9999.0/
s/last_over_time(\(.*\)\[7d\])/\1/
s/\[7d\]/[1d]/
/ALERTS{alertname="QuorateBackupsStopped"/,+1d
/ALERTS{alertname="QuorateRecorderStopped"/,+1d
/ALERTS{alertname="QuorateDriftCritical"}/d
/ALERTS{alertname="QuorateDrift"}/d
/ALERTS{alertname="QuorateDriftCritical"}/s/up == 0/up >= 0/
/ALERTS{alertname="QuorateDrift"}/s/up == 0/up >= 0/
/ALERTS{alertname="QuorateDriftCritical"}/s/on (cluster) //
CHANGES
}

# well_formed FILE: checks that the metrics are valid and have no duplicate series.
well_formed() {
  grep -q '^quorate_drift_up{' "$1" || fail "no metrics: $(cat "$1")"
  promtool check metrics <"$1" || fail "metrics: $(cat "$WORK/promtool" "$1")"
  local duplicates
  duplicates=$(sed '/^#/d; s/ [^ ]*$//' "$1" | sort | uniq -d)
  assert_empty "$duplicates" "duplicate series in $1"
}

metrics() {
  run_expect 0 quorate backup -var release=3.2.32
  drift 0 "-prometheus=$WORK/drift.prom"
  grep -q '^quorate_backup_newest_seconds' "$WORK/drift.prom" || fail "no backup: $(cat "$WORK/drift.prom")"
  well_formed "$WORK/drift.prom"
  # Take the metrics of a cluster with certificates from the first of the two pages in a snapshot.
  sed -n '/^# HELP quorate_/,/^$/p; /^quorate_certificate/q' \
    "$REPO/src/view/tests/snapshots/quorate__view__tests__drift__drift_as_markdown_junit_and_metrics.snap" >"$WORK/snapshot.prom"
  grep -q '^quorate_certificate' "$WORK/snapshot.prom" || fail "no certificate: $(cat "$WORK/snapshot.prom")"
  well_formed "$WORK/snapshot.prom"
  # Check that promtool does reject invalid metrics.
  sed 's/cluster="test"}/cluster=test}/' "$WORK/drift.prom" >"$WORK/broken.prom"
  assert_fails 1 "promtool accepts unquoted labels" promtool check metrics <"$WORK/broken.prom"
  sed '/^# HELP quorate_drift_up /d' "$WORK/drift.prom" >"$WORK/broken.prom"
  assert_fails 3 "promtool accepts a metric without HELP" promtool check metrics <"$WORK/broken.prom"
}

drift() { run_expect "$1" quorate drift -var release=3.2.32 "${@:2}"; }
served() { curl -fsS -m 5 "http://127.0.0.1:$SERVICE/metrics"; }
up_is() { served | grep -xF "quorate_drift_up{cluster=\"test\"} $1"; }
check_count() { served | sed -n 's/^quorate_drift_looks_total //p'; }
checks_reach() { (($(check_count) >= $1)); }

alerts() { curl -fsS -m 5 "http://127.0.0.1:$ALERTMANAGER/api/v2/alerts"; }
# has_alert FILTER: succeeds if an active alert matches FILTER.
has_alert() { alerts | jq -e "any(.[]; .status.state == \"active\" and ($1))"; }
no_alerts() { [[ $(alerts) == "[]" ]]; }
DOWN='.labels.check == "member-running"'
CHECK_FAILED='.labels.alertname == "QuorateLookFailed"'
# receiver_count STATUS FILTER: counts the Alertmanager's notifications for matching alerts.
receiver_count() { jq -s "map(.alerts[] | select(.status == \"$1\" and ($2))) | length" "$WORK/notifications"; }
receiver_got() { (($(receiver_count "$1" "$2") > 0)); }

# The Alertmanager's receiver, which records each notification as a JSON line.
cat >"$WORK/receiver.py" <<'PY'
import http.server, sys

class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        text = self.rfile.read(int(self.headers['content-length']))
        with open(sys.argv[2], 'ab') as out:
            out.write(text.replace(b'\n', b' ') + b'\n')
        self.send_response(200)
        self.end_headers()
    def log_message(self, *args):
        pass

http.server.ThreadingHTTPServer(('127.0.0.1', int(sys.argv[1])), Handler).serve_forever()
PY

start_alertmanager() {
  "$TOOLS/alertmanager" "--config.file=$WORK/alertmanager.yml" "--storage.path=$WORK/alertmanager" \
    "--web.listen-address=127.0.0.1:$ALERTMANAGER" --cluster.listen-address= >>"$WORK/alertmanager.log" 2>&1 </dev/null &
  MANAGER=$!
  on_exit stop_child "$MANAGER"
  wait_for 30 "the Alertmanager is serving" alerts
}

# Starts an Alertmanager, its receiver, and the drift service.
watched() {
  local ports
  mapfile -t ports < <("$TESTS/tools/free-ports" 3)
  ALERTMANAGER=${ports[0]} SERVICE=${ports[1]}
  touch "$WORK/notifications"
  python3 -u "$WORK/receiver.py" "${ports[2]}" "$WORK/notifications" >"$WORK/receiver" 2>&1 </dev/null &
  on_exit stop_child $!
  cat >"$WORK/alertmanager.yml" <<YAML
route: { receiver: receiver, group_by: ["..."], group_wait: 0s, group_interval: 1s, repeat_interval: 1h }
receivers: [{ name: receiver, webhook_configs: [{ url: "http://127.0.0.1:${ports[2]}/" }] }]
YAML
  start_alertmanager
  sed -i "s|^  backup {|  drift {\n    alertmanager = \"http://127.0.0.1:$ALERTMANAGER\"\n  }\n\n  backup {|" "$SPEC/cluster.hcl"
  "$QUORATE" "-chdir=$SPEC" drift -every=1s "-listen=127.0.0.1:$SERVICE" -var release=3.2.32 >"$WORK/log" 2>&1 </dev/null &
  on_exit stop_child $!
  wait_for 30 "the first check" up_is 1
  no_alerts || fail "alerts without drift: $(alerts)"
}

# The alert matches the finding in `drift -json`. The receiver is notified once, however many checks find it.
notifies() {
  # Use a follower, because an election would be an additional change.
  run_expect 0 quorate status -json -var release=3.2.32
  FOLLOWER=$(json "$WORK/OUT" '[.status.members[] | select(.role == "follower")][0].name')
  stop_manually "$FOLLOWER"
  wait_for 40 "the Alertmanager has an alert for the stopped member" has_alert "$DOWN"
  drift 2 -json
  local of='select(.check == "member-running")' alert
  alert=$(alerts | jq "[.[] | select($DOWN)] | .[0]")
  assert_eq "$(jq -cS .labels <<<"$alert")" \
    "$(jq -cS ".drift.findings[] | $of | {alertname: \"QuorateDrift\", cluster: \"test\", check, severity, member}" "$WORK/OUT")" "labels"
  assert_eq "$(jq -cS '.annotations | del(.summary)' <<<"$alert")" \
    "$(jq -cS ".drift.findings[] | $of | {declared, found, todo}" "$WORK/OUT")" "annotations"
  assert_eq "$(jq -r .annotations.summary <<<"$alert")" "$FOLLOWER on this machine: member-running" "summary"
  SINCE=$(jq -r .startsAt <<<"$alert")
  wait_for 40 "the receiver is notified" receiver_got firing "$DOWN"
  wait_for 40 "three more checks" checks_reach $(($(check_count) + 3))
  assert_eq "$(receiver_count firing "$DOWN")" 1 "number of notifications"
  served >"$WORK/served.prom"
  grep -q '^quorate_drift_finding{.*check="member-running"' "$WORK/served.prom" || fail "no finding: $(cat "$WORK/served.prom")"
  well_formed "$WORK/served.prom"
}

# The Alertmanager keeps alerts only in memory. After its restart, the next check resends the alert with its original
# start time.
notifies_again() {
  kill "$MANAGER"
  wait "$MANAGER" || true
  wait_for 40 "a notification fails" grep -F "cannot notify Alertmanager" "$WORK/log"
  start_alertmanager
  wait_for 60 "the alert is back" has_alert "$DOWN"
  assert_eq "$(alerts | jq -r "[.[] | select($DOWN)] | .[0].startsAt")" "$SINCE" "start time"
}

# A failing check raises its own alert, and does not resolve earlier findings.
failing_checks() {
  mv "$SPEC/cluster.hcl" "$WORK/aside"
  echo 'cluster "test" {' >"$SPEC/cluster.hcl"
  wait_for 40 "the Alertmanager has an alert for the failing check" has_alert "$CHECK_FAILED"
  assert_eq "$(alerts | jq -c ".[] | select($CHECK_FAILED) | .labels" | jq -cS .)" \
    '{"alertname":"QuorateLookFailed","cluster":"test","severity":"critical"}' "labels"
  has_alert "$DOWN" >/dev/null || fail "the finding is gone: $(alerts)"
  served >"$WORK/failed.prom"
  well_formed "$WORK/failed.prom"
  mv "$WORK/aside" "$SPEC/cluster.hcl"
  wait_for 40 "the receiver is notified that checks succeed again" receiver_got resolved "$CHECK_FAILED"
  has_alert "$DOWN" >/dev/null || fail "the finding is gone: $(alerts)"
}

ends() {
  assert_eq "$(receiver_count resolved "$DOWN")" 0 "number of resolved notifications"
  start_manually "$FOLLOWER"
  wait_for 60 "the Alertmanager has no more alerts" no_alerts
  wait_for 40 "the receiver is notified of the resolution" receiver_got resolved "$DOWN"
  assert_eq "$(jq -rs 'map(.alerts[].labels | [.alertname, .cluster] | join(" ")) | unique | join(", ")' "$WORK/notifications")" \
    "QuorateDrift test, QuorateLookFailed test" "all notified alerts"
  assert_no_match "the Alertmanager rejected a request" -F "cannot notify Alertmanager: it responded with" "$WORK/log"
}

rules
"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
use_process_spec prometheus 'verify = "hash"'
apply 3.2.32
log metrics
metrics
for part in watched notifies notifies_again failing_checks ends; do
  log "$part"
  "$part"
done
