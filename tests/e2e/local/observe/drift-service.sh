#!/usr/bin/env bash
# Drift as a service: it checks on schedule, serves metrics, health and a page, notifies a webhook and an Alertmanager
# only of changes, survives a temporarily broken spec, and exits cleanly. prometheus.sh tests it with the real
# Prometheus tools.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"

# Records each request as a JSON line with its path and body. Returns 400 for anything that Alertmanager's API would
# reject.
cat >"$WORK/receiver.py" <<'PY'
import datetime, http.server, json, re, sys

def checked(path, body):
    if path == '/am/api/v2/alerts':
        assert isinstance(body, list) and body
        for alert in body:
            assert set(alert) <= {'labels', 'annotations', 'startsAt', 'endsAt', 'generatorURL'}, alert
            assert alert['labels'] and 'alertname' in alert['labels']
            for name, value in alert['labels'].items():
                assert re.fullmatch('[a-zA-Z_][a-zA-Z0-9_]*', name) and isinstance(value, str) and value, alert
            assert all(isinstance(value, str) for value in alert['annotations'].values())
            times = [datetime.datetime.fromisoformat(alert[name].replace('Z', '+00:00')[:26].rstrip('0').rstrip('.').split('+')[0]) for name in ('startsAt', 'endsAt')]
            assert times[0] <= times[1], alert
    else:
        assert path == '/hook?token=s3cret' and body['type'] == 'drift-change' and body['format'] == 1, (path, body)

class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        text = self.rfile.read(int(self.headers['content-length']))
        try:
            assert self.headers['content-type'] == 'application/json'
            body = json.loads(text)
            checked(self.path, body)
        except Exception as error:
            print('refused:', repr(error), file=sys.stderr)
            self.send_response(400)
            self.end_headers()
            return
        with open(sys.argv[2], 'a') as out:
            out.write(json.dumps({'path': self.path, 'body': body}) + '\n')
        self.send_response(200)
        self.end_headers()
    def log_message(self, *args):
        pass

http.server.ThreadingHTTPServer(('127.0.0.1', int(sys.argv[1])), Handler).serve_forever()
PY

get() { curl -sS -m 5 "http://127.0.0.1:$PORT$1"; }
metric() { get /metrics | sed -n "s/^$1 //p"; }
hooks() { matching -cF '"/hook' "$WORK/requests"; }
check_count() { metric quorate_drift_looks_total; }
metric_is() { [[ $(metric "$1") == "$2" ]]; }
checks_exceed() { (($(check_count) > $1)); }
# count_notifications FILTER: counts the webhook notifications that match FILTER. A member may be observed halfway through a stop
# or start, which causes an extra notification.
count_notifications() { jq -s "map(select(.path | startswith(\"/hook\")) | .body | select($1)) | length" "$WORK/requests"; }
notified_once() { [[ $(count_notifications "$1") == 1 ]]; }

watched() {
  mapfile -t ports < <("$TESTS/tools/free-ports" 2)
  PORT=${ports[0]}
  touch "$WORK/requests"
  python3 -u "$WORK/receiver.py" "${ports[1]}" "$WORK/requests" >/dev/null 2>"$WORK/receiver" </dev/null &
  on_exit stop_child $!
  sed -i "s|^  backup {|  drift {\n    webhook = \"http://127.0.0.1:${ports[1]}/hook?token=s3cret\"\n    alertmanager = \"http://127.0.0.1:${ports[1]}/am/\"\n  }\n\n  backup {|" "$SPEC/cluster.hcl"
  without_backup_block
  "$QUORATE" "-chdir=$SPEC" drift -every=1s "-listen=127.0.0.1:$PORT" -var release=3.2.32 "-prometheus=$WORK/drift.prom" >"$WORK/log" 2>&1 </dev/null &
  WATCH=$!
  on_exit stop_child "$WATCH"
  wait_for 20 "the first check" metric_is 'quorate_drift_up{cluster="test"}' 1
}

serves() {
  assert_eq "$(get /healthz)" ok "health"
  assert_contains "$(get /)" "Cluster test has no drift"
  assert_eq "$(metric 'quorate_drift_findings{cluster="test",severity="critical"}')" 0 "findings"
  assert_eq "$(curl -s -o /dev/null -w '%{http_code}' "http://127.0.0.1:$PORT/etc/passwd")" 404 "another path"
  assert_eq "$(curl -s -o /dev/null -w '%{http_code}' -X POST "http://127.0.0.1:$PORT/")" 405 "another method"
  # Idle connections must not block other clients.
  local i
  for i in 1 2 3 4 5 6; do
    (exec 3<>"/dev/tcp/127.0.0.1/$PORT" && exec sleep 20) >/dev/null 2>&1 &
    on_exit stop_child $!
  done
  assert_eq "$(get /healthz)" ok "health with idle connections open"
  assert_output 0 "notifications without a change" hooks
}

notifies() {
  # Use a follower, because an election would be an additional change.
  run_expect 0 quorate status -json -var release=3.2.32
  FOLLOWER=$(json "$WORK/OUT" '[.status.members[] | select(.role == "follower")][0].name')
  stop_manually "$FOLLOWER"
  wait_for 20 "the stopped member is detected" metric_is 'quorate_drift_finding{cluster="test",check="member-running",severity="critical",member="'"$FOLLOWER"'"}' 1
  local down="any(.check == \"member-running\" and .member == \"$FOLLOWER\")" now notified
  wait_for 40 "the webhook is notified" notified_once ".appeared | $down"
  assert_contains "$(get /)" "<td>member-running</td>"
  now=$(check_count)
  wait_for 20 "another check" checks_exceed "$now"
  now=$(check_count) notified=$(hooks)
  wait_for 20 "two more checks" checks_exceed $((now + 1))
  assert_eq "$(hooks)" "$notified" "notifications without a further change"
  start_manually "$FOLLOWER"
  wait_for 30 "the restarted member is detected" metric_is 'quorate_drift_findings{cluster="test",severity="critical"}' 0
  wait_for 40 "the webhook is notified of the recovery" notified_once ".gone | $down"
  wait_for 40 "the alert is resolved in Alertmanager" alert_resolved
  assert_eq "$(jq -r 'select(.path | startswith("/am")) | .body[].labels.alertname' "$WORK/requests" | sort -u)" QuorateDrift "alerts"
}
alert_resolved() { jq -es --arg now "$(date -u -d '+5 sec' +%FT%T)" 'map(select(.path | startswith("/am"))) | last | .body[0].endsAt < $now' "$WORK/requests"; }

# Failing checks are notified once, and the service keeps running and serving.
survives_a_broken_spec() {
  mv "$SPEC/cluster.hcl" "$WORK/aside"
  echo 'cluster "test" {' >"$SPEC/cluster.hcl"
  wait_for 20 "a check fails" metric_is 'quorate_drift_up{cluster="test"}' 0
  wait_for 20 "the metrics file shows the failure" grep -qxF 'quorate_drift_up{cluster="test"} 0' "$WORK/drift.prom"
  assert_eq "$(get /healthz)" ok "health of the service"
  assert_contains "$(get /)" "Cannot check cluster test"
  wait_for 40 "the webhook is notified" notified_once '.sight == "lost"'
  mv "$WORK/aside" "$SPEC/cluster.hcl"
  wait_for 20 "checks succeed again" metric_is 'quorate_drift_up{cluster="test"}' 1
  wait_for 40 "the webhook is notified again" notified_once '.sight == "back"'
}

# Checks examples/drift: systemd accepts the units, and the rules and the dashboard use only existing metrics.
examples() {
  local dir=$REPO/examples/drift file name
  mkdir "$WORK/units"
  for file in "$dir"/*.service "$dir"/*.timer; do
    sed "s|/usr/local/bin/quorate|$QUORATE|" "$file" >"$WORK/units/${file##*/}"
  done
  systemd-analyze verify "$WORK"/units/* >"$WORK/verified" 2>&1 || fail "units: $(cat "$WORK/verified")"
  [[ ! -s $WORK/verified ]] || fail "units: $(cat "$WORK/verified")"
  # Check that systemd-analyze does detect an error.
  sed 's/^ExecStart=/ExecStrat=/' "$WORK/units/quorate-watch.service" >"$WORK/quorate-broken.service"
  systemd-analyze verify "$WORK/quorate-broken.service" >"$WORK/verified" 2>&1 || true
  assert_contains "$(cat "$WORK/verified")" ExecStrat
  jq -e '.panels | length > 5 and all(.targets | length > 0)' "$dir/dashboard.json" >/dev/null || fail "the dashboard is incomplete"
  local names
  mapfile -t names < <(grep -ohE 'quorate_[a-z_]+' "$dir/alerts.yaml" "$dir/dashboard.json" | sort -u)
  [[ ${#names[@]} -gt 5 ]] || fail "too few metrics in the examples: ${names[*]}"
  for name in "${names[@]}"; do
    grep -qF "\`$name\`" "$REPO/docs/reference/commands.md" || fail "the metric $name is not documented"
    # hosts/maintenance/yield.sh checks those of maintenance, and prometheus.sh those of certificates and backups.
    [[ $name =~ ^quorate_(backup|certificate|maintenance)_|_muted$ ]] || get /metrics | grep -qE "^# TYPE $name gauge" || fail "the metric $name is not exported"
  done
}

ends() {
  local status=0 rss
  rss=$(awk '/VmRSS/ { print $2 }' "/proc/$WATCH/status")
  echo "note: the service uses $((rss / 1024)) MB after $(check_count) checks"
  assert_at_most "$rss" 300000 "the service's memory in KB"
  kill -TERM "$WATCH"
  wait "$WATCH" || status=$?
  assert_eq "$status" 0 "exit code after SIGTERM"
  assert_fails 7 "the service is still serving" get /healthz
  assert_contains "$(cat "$WORK/log")" "$FOLLOWER on this machine: member-running"
  [[ ! -s $WORK/receiver ]] || fail "refused: $(cat "$WORK/receiver")"
  jq -c 'select(.path | startswith("/hook")) | .body' "$WORK/requests" >"$WORK/hooks"
  assert_matches_schema "$WORK/hooks"
  assert_no_match "the log has a secret" s3cret "$WORK/log"
  assert_no_match "the state has a secret" -rl --include='*.json*' s3cret "$SPEC/.quorate"
  run_expect 1 quorate drift -listen=127.0.0.1:1 -var release=3.2.32
  run_expect 1 quorate drift -every=1ms -var release=3.2.32
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
use_process_spec watch 'verify = "hash"'
apply 3.2.32
for part in watched serves notifies survives_a_broken_spec examples ends; do
  log "$part"
  "$part"
done
