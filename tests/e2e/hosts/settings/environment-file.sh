#!/usr/bin/env bash
# A value in a unit's environment file that 3.2 ignores but 3.3 exits on must be detected before any member is stopped.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

"$TESTS/fixtures/release-dir" "$RELEASES" 3.2.32 3.3.27
start_lab 3
lab_etcd 3.2.32 --config env
file=$(on_host h1 systemctl show -P EnvironmentFiles etcd.service </dev/null | cut -d' ' -f1)
# ETCD_OPTS is not an etcd option, so etcd ignores it. Units use it on their command line.
on_host h1 "echo ETCD_OPTS=--foo >>$file && echo ETCD_MAX_WALS=abc >>$file && systemctl restart etcd.service" </dev/null
use_lab_spec variables adopt 'soak = "0s"' 'verify = "hash"'
run_expect 1 "${IN_NET[@]}" "$QUORATE" -chdir="$SPEC" apply -auto-approve -var release=3.3.27
assert_contains "$OUT$ERR" "h1: etcd 3.3.27 would exit with"
assert_contains "$OUT$ERR" "max-wals"
assert_no_output "members stopped" jq -r 'select(.entry == "intent" and .effect.operation.type == "stop") | .effect.member' "$(journal)"
on_host h1 "sed -i /MAX_WALS/d $file && systemctl restart etcd.service" </dev/null
run_expect 0 "${IN_NET[@]}" "$QUORATE" -chdir="$SPEC" apply -auto-approve -var release=3.3.27
