#!/usr/bin/env bash
# Upgrades an adopted cluster on lab hosts from 2.1.1 to 3.5.37 in one apply over SSH. Clients write v2 keys from the
# start and v3 keys as soon as 3.0 serves them, and lose nothing.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

serves_v3() { "${IN_NET[@]}" curl -fsS -m 2 "$URL/version" | jq -e '.etcdcluster | startswith("3.")' 2>/dev/null; }

"$TESTS/fixtures/release-dir" "$RELEASES" 2.2.5 2.3.8 3.0.17 3.1.20 3.2.32 3.3.27 3.4.23 3.5.37
start_lab 3
# A low snapshot count means fewer no-ops before the logs are free of pre-3.0 entries.
lab_etcd 2.1.1 --set snapshot-count=20000
# shellcheck disable=SC2153 # from etcd.env
URL=${ENDPOINTS%%,*}
put_data_v2 "$URL"
V2=$(data_v2 "$URL")
use_lab_spec upgrade adopt 'soak = "0s"' 'v2_settle = "0s"' 'verify = "hash"' 'settings_policy = "rewrite"' 'via = { "3.4" = "3.4.23" }'

start_writer v2 "$ENDPOINTS" --api v2
in_background apply -auto-approve -var release=3.5.37
wait_for 300 "3.0 serves the v3 API" serves_v3
start_writer v3 "$ENDPOINTS" --api v3
run_ended 0
assert_eq "$(grep -c '^Done in ' "$WORK/run")" 8 "rungs done"
stop_writer v2
stop_writer v3
lab_at_version 3.5.37
assert_no_changes 3.5.37
for url in ${ENDPOINTS//,/ }; do assert_eq "$(data_v2 "$url")" "$V2" "v2 data at $url"; done
