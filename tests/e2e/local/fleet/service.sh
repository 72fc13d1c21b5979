#!/usr/bin/env bash
# `drift -every` on several clusters: metrics and a page for all, a notification for each, and a spec that changes.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support fleet

mapfile -t ports < <("$TESTS/tools/free-ports" 2)
python3 - "${ports[1]}" "$WORK/hooks" <<'RECEIVER' &
import http.server, sys
class Receiver(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        with open(sys.argv[2], "ab") as out:
            out.write(self.rfile.read(int(self.headers["content-length"])))
        self.send_response(200)
        self.end_headers()
http.server.HTTPServer(("127.0.0.1", int(sys.argv[1])), Receiver).serve_forever()
RECEIVER
on_exit stop_child $!

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20
use_fleet_spec
hook=$(printf 'drift {\n webhook = "http://127.0.0.1:%s/"\n ignore = ["backup-recent"]\n}' "${ports[1]}")
add_cluster a "$hook"
add_cluster b "$hook"
run_expect 0 fleet apply -all -auto-approve

"$QUORATE" -chdir="$SPEC" drift -all -every=1s -listen="127.0.0.1:${ports[0]}" >"$WORK/log" 2>&1 &
service=$!
on_exit stop_child "$service"
serves() { curl -fsS -m 2 "http://127.0.0.1:${ports[0]}$1" | grep -F -- "$2"; }
notified() { [[ $(jq -r '"\(.cluster):\(.sight)"' "$WORK/hooks" | xargs) == "$1" ]]; }

wait_for 30 "the first sweep" serves /healthz ok
serves /metrics 'quorate_drift_findings{cluster="b",severity="critical"} 0'
serves / "2 clusters: 2 without drift."

log "one cluster drifts, and another is added"
kill -KILL "$(pid_in b)"
wait_for 30 "b's notification" notified "b:as-before"
serves /metrics 'quorate_drift_finding{cluster="b",check="member-running"'
serves /metrics 'quorate_drift_findings{cluster="a",severity="critical"} 0'
add_unreachable_cluster c "$hook"
wait_for 30 "c's notification" notified "b:as-before c:lost"

log "a broken spec fails every check"
echo 'cluster {' >"$SPEC/broken.hcl"
wait_for 30 "the notifications" notified "b:as-before c:lost a:lost b:lost"
serves /metrics 'quorate_drift_up{cluster="a"} 0'
rm "$SPEC/c.hcl" "$SPEC/broken.hcl"
wait_for 30 "recovery" serves / "2 clusters: 1 without drift, 1 drifted."
assert_matches_schema "$WORK/hooks"

kill -TERM "$service"
wait "$service" || fail "the service exited with $?: $(tail "$WORK/log")"
assert_contains "$(cat "$WORK/log")" "b: drifted:"
