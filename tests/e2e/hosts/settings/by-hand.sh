#!/usr/bin/env bash
# Five options that 3.7 lacks, in a unit, an environment file and a config file. The plan shows one edit for each member. Made by hand,
# with patch, it gives files that both versions start with, and the options stay on.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

unit=/etc/systemd/system/etcd.service
environment=/etc/default/etcd
config=/etc/etcd.yml
options=(experimental-{initial-corrupt-check,compact-hash-check-enabled,stop-grpc-service-on-defrag,enable-lease-checkpoint}"=true"
  "experimental-compaction-batch-limit=500")

restart() {
  on_host "$1" 'systemctl daemon-reload && systemctl restart etcd'
  wait_for 30 "the cluster is healthy" lab_etcdctl endpoint health
}

# edit_as_shown HOST FILE JSON: applies the one diff that the findings in JSON have for this host's member.
edit_as_shown() {
  local diffs="[.. | objects | select(.member == \"$1\") | .diff // empty] | unique"
  assert_eq "$(jq "$diffs | length" <<<"$3")" 1 "the diffs for $1"
  on_host "$1" cat "$2" >"$WORK/file"
  jq -r "${diffs}[0][]" <<<"$3" | patch --fuzz=0 "$WORK/file"
  on_host "$1" "cat >$2" <"$WORK/file"
  restart "$1"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.6.18 3.7.5
start_lab 3
lab_etcd 3.6.18 --config flags
on_host h1 "sed -i 's|^ExecStart=$BINARY|& ${options[*]/#/--}|' $unit"
printf '%s\n' "${options[@]}" | sed -E 's/-/_/g; s/^[^=]*/ETCD_\U&/' | on_host h2 "cat >$environment"
on_host h2 "sed -i 's|^ExecStart=|EnvironmentFile=$environment\n&|' $unit"
{
  on_host h3 cat "$unit" | tr -d '\\"' | tr ' ' '\n' | sed -n 's/^--\([a-z-]*\)=\(.*\)$/\1: "\2"/p'
  printf '%s\n' "${options[@]/=/: }"
} >"$WORK/config"
on_host h3 "cat >$config && sed -i '/^ExecStart=/,/[^\\\\]\$/c ExecStart=$BINARY --config-file=$config' $unit" <"$WORK/config"
each_lab_host restart
use_lab_spec by-hand adopt 'soak = "0s"' 'verify = "hash"' 'release = "3.7.5"'

log "the arguments are refused"
run_expect 1 quorate plan
assert_contains "$ERR" "found 1 problem"
assert_contains "$ERR" 'settings = "rewrite"'
run_expect 1 quorate plan -json
edit_as_shown h1 "$unit" "$OUT"

log "the variables and the keys are a decision"
run_expect 1 quorate apply -auto-approve
assert_contains "$ERR" -accept=option-turned-off
assert_contains "$ERR" "+++ $environment"
lab_at_version 3.6.18
run_expect 0 quorate plan -json
planned=$OUT
edit_as_shown h2 "$environment" "$planned"
edit_as_shown h3 "$config" "$planned"

log "the upgrade needs no decision, and turns nothing off"
run_expect 0 quorate apply -auto-approve
lab_at_version 3.7.5
for url in ${ENDPOINTS//,/ }; do
  metrics=$("${IN_NET[@]}" curl -fsS -m 5 "$url/metrics")
  for gate in InitialCorruptCheck CompactHashCheck StopGRPCServiceOnDefrag LeaseCheckpoint; do
    assert_eq "$(awk "/^etcd_server_feature_enabled.name=\"$gate\"/ { print \$2 }" <<<"$metrics")" 1 "$gate at $url"
  done
done
