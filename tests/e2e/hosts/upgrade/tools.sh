#!/usr/bin/env bash
# With tools = "update", etcdctl and etcdutl follow the version through an upgrade and its rollback.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
accept revisions-go-back

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
start_lab 3
lab_etcd 3.5.37
use_lab_spec tools adopt
bin=${BINARY%/*}
versions() { on_host "$1" "for tool in $bin/etcdctl $bin/etcdutl; do \$tool version 2>/dev/null | head -n 1; done" | xargs; }
files() { on_host "$1" "stat -c '%N %U %a' $bin/etcdctl && sha256sum $bin/etcdctl"; }
pids() { on_host "$1" pidof etcd; }

# h1 has a file with its own owner and mode, h2 a link, and h3 a script.
for host in h1 h2 h3; do on_host "$host" "rm -f $bin/etcdctl $bin/etcdutl"; done
old=$("$TESTS/fixtures/get" 3.5.37)/etcdctl
on_host h1 "install -o deploy -m 750 /dev/stdin $bin/etcdctl" <"$old"
on_host h2 "install /dev/stdin /opt/etcdctl && ln -s /opt/etcdctl $bin/etcdctl" <"$old"
on_host h3 "install /dev/stdin $bin/etcdctl" <<<$'#!/bin/sh\necho wrapper'
before=$(each_lab_host files)
run_expect 0 quorate plan -var release=3.6.18
assert_contains "$OUT" etcdctl-stays

log "a missing etcdutl is a difference, which restarts no member"
sed -i '$i\  release { tools = "update" }' "$SPEC/cluster.hcl"
run_expect 2 quorate drift -json -var release=3.5.37
assert_eq "$(jq -r '[.drift.findings[] | select(.check == "tools-as-declared") | .member] | join(" ")' <<<"$OUT")" "h1 h2"
running=$(each_lab_host pids)
apply 3.5.37
assert_eq "$(each_lab_host pids)" "$running" "the members' processes"

log "an upgrade"
apply 3.6.18
assert_not_contains "$APPLIED" etcdctl-stays
for host in h1 h2; do assert_eq "$(versions "$host")" "etcdctl version: 3.6.18 etcdutl version: 3.6.18"; done
assert_eq "$(versions h3)" wrapper
assert_eq "$(on_host h1 "stat -c '%U %a' $bin/etcdctl")" "deploy 750"

log "its rollback"
run_expect 0 quorate rollback -points -auto-approve -var release=3.6.18
lab_at_version 3.5.37
assert_eq "$(each_lab_host files)" "$before" "the tools"
assert_eq "$(versions h1)" "etcdctl version: 3.5.37 etcdutl version: 3.5.37"
assert_no_changes 3.5.37
