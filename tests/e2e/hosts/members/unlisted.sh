#!/usr/bin/env bash
# With unlisted_members = "remove", a name of an adopted cluster moves to another host, through a kill and a saved plan.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
start_lab 5
lab_etcd 3.5.37 --hosts "h1 h2 h3" --config env
use_lab_spec unlisted adopt 'release = "3.5.37"' 'soak = "0s"' 'verify = "hash"'
members() {
  etcdctl_at 10.77.0.12:2379 member list -w json |
    jq -r '.members[] | "\(.name)@\(.peerURLs[0][-7:-5])"' | sort | xargs
}

sed -i 's/10.77.0.11/10.77.0.14/' "$SPEC/cluster.hcl"
run_expect 1 quorate plan
sed -i '/^  rollout {/a unlisted_members = "remove"' "$SPEC/cluster.hcl"
start_writer moving http://10.77.0.12:2379 --api v3
in_background apply -auto-approve
journal_reaches "$RUN" 1 '"entry":"intent".*"type":"promote"'
kill -KILL "$RUN"
run_ended 137
assert_contains "$(members)" h1@11
run_expect 0 quorate apply -auto-approve -lock-timeout=1m
assert_eq "$(members)" "h1@14 h2@12 h3@13"
assert_fails 1 "etcd runs on h1" on_host h1 pidof etcd
assert_fails '1|4' "etcd is enabled on h1" on_host h1 systemctl is-enabled etcd

log "a member under another name replaces one whose host is gone"
"$TESTS/lab/power" h3 off
sed -i 's/"h3" { address = "10.77.0.13"/"h5" { address = "10.77.0.15"/' "$SPEC/cluster.hcl"
run_expect 0 quorate plan -out="$WORK/saved"
run_expect 0 quorate apply "$WORK/saved"
assert_eq "$(members)" "h1@14 h2@12 h5@15"
stop_writer moving
run_expect 0 quorate drift
