#!/usr/bin/env bash
# Follows docs/how-to/production.md with the .deb, an S3 store and Prometheus: h1 to h3 are the members, h4 is the controller, and h5
# the spare host. It then stops the backups, loses a member and upgrades, and checks which alerts fire. For that, it shortens the
# schedules, and the rules that wait for minutes: each becomes half a second.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support s3

page=how-to/production home=/var/lib/quorate
followed=0

# block TEXT: prints the page's code block that has TEXT, with the lab's addresses, bucket and keys.
block() {
  local found
  found=$(page_text "$page" | awk -v text="$1" '
    /^```/ { if (inside && index(lines, text)) printf "%s", lines; inside = !inside; lines = ""; next }
    { lines = lines $0 "\n" }')
  [[ -n $found ]] || fail "$page has no block with '$1'" >&2
  sed -E "s/10\.0\.0\./10.77.0./g; s/example-etcd/quorate/; s/age1[a-z0-9]+/${RECIPIENT:-}/; s/KEY_ID/dummy/; s/SECRET/dummy-secret/
    s|ssh-ed25519 [^\"]*|${SIGNER:-}|; s|https://s3.example.com|http://10.77.0.1:${S3_PORTS[0]}|" <<<"$found"
}
account_shell=$(page_text "$page" | sed -n 's/^    \(sudo .* bash\)$/\1/p')
as_account() { on_host h4 "$account_shell -ec $(printf %q "export AWS_EC2_METADATA_DISABLED=true; $1")"; }
# follow root|account|here TEXT: runs a block. Where a command asks for approval, it gets that by its option.
follow() {
  local commands
  commands=$(block "$2" | sed -E '/^quorate.* (apply|restore|destroy) /s/$/ -auto-approve/')
  followed=$((followed + 1))
  case $1 in
    root) run_expect 0 on_host h4 "bash -ec $(printf %q "$commands")" ;;
    account) run_expect 0 as_account "$commands" ;;
    here) run_expect 0 env -C "$WORK" bash -ec "$commands" ;;
  esac
}
# add_blocks: puts its input at the end of the cluster block.
add_blocks() { as_account "sed -i '\$d' cluster.hcl && cat >>cluster.hcl && echo } >>cluster.hcl"; }

query() { "${IN_NET[@]}" curl -fsS -m 5 --noproxy '*' http://127.0.0.1:9090/api/v1/query --data-urlencode "query=$1"; }
# names QUERY: prints the names of those alerts, and their members.
names() { query "$1" | jq -r '[.data.result[].metric | [.alertname, .member // empty] | join(":")] | unique | join(" ")'; }
pages_are() {
  sleep 1
  query 'ALERTS or quorate_drift_up' | jq -c '.data.result[] | [.metric[], .value[1]]' >"$WORK/alerts"
  names 'ALERTS{alertstate="firing",severity="critical"}' | grep -Fx "$1"
}
has_logged() { as_account 'quorate backup list' | grep "revisions\\? .*\\b$(lab_etcdctl get x -w json | jq .header.revision)\$"; }
is_quiet() { sleep 1 && query 'quorate_drift_up == 1 unless on (cluster) quorate_drift_finding' | jq -e '.data.result != []' && pages_are ""; }

start_prometheus() {
  local tools dir=$WORK/prometheus
  tools=$("$TESTS/fixtures/prometheus-tools")
  mkdir "$dir"
  on_host h4 cat "$(page_text "$page" | grep -o '/usr/share/doc/[^`]*yaml')" |
    awk '$1 == "for:" && $2 ~ /m$/ { sub(/for: .*/, "for: " int($2 / 2) "s") } 1' >"$dir/alerts.yaml"
  { block scrape_configs && echo 'global: {scrape_interval: 1s, evaluation_interval: 1s}'; } >"$dir/prometheus.yml"
  "${IN_NET[@]}" "$tools/prometheus" "--config.file=$dir/prometheus.yml" "--storage.tsdb.path=$dir/data" \
    --web.listen-address=127.0.0.1:9090 >"$dir/log" 2>&1 </dev/null &
  on_exit stop_child $!
  on_exit show_monitoring
}
# The runner shows this only after a failure.
show_monitoring() { cat "$WORK/alerts" && on_host h4 'journalctl -o cat -n 8 -u "quorate-*"'; }

run_expect 0 "$REPO/.ci/package" --out "$WORK/dist" --binary "$QUORATE" deb
"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
start_lab 5 --tls
lab_etcd 3.5.37 --tls --hosts "h1 h2 h3"
on_host h1 'umask 077 && cat >/etc/etcd/pki/ca.key' <"$LAB_DIR/pki/ca.key"
start_s3
"$TESTS/lab/expose" "${S3_PORTS[0]}" &
on_exit stop_child $!

log "the package and the credentials"
tar -C "$WORK/dist" -c . | on_host h4 tar -x
follow root apt-get
follow account ssh-keyscan
as_account 'cat ~/.ssh/id_ed25519.pub' >"$WORK/controller.pub"
for host in h1 h2 h3 h5; do on_host "$host" 'cat >>~deploy/.ssh/authorized_keys' <"$WORK/controller.pub"; done
block aws_access_key_id | as_account 'cat >~/.aws/credentials'
follow here age-keygen
RECIPIENT=$(age-keygen -y "$WORK/key.txt")
SIGNER=$(as_account 'cut -d" " -f1,2 ~/signing-key.pub')

log "the spec"
follow account "quorate import"
block "drift {" | add_blocks
block 'state "s3"' | as_account 'cat >state.hcl'
# The lab cannot reach etcd's releases.
tar -C "$WORK" -ch releases | on_host h4 tar -C $home -x
echo "release { url = \"file://$home/releases/etcd-v\${version}-linux-\${arch}.tar.gz\" }" | add_blocks
follow account "quorate backup"

log "the services and Prometheus"
follow root "systemctl enable"
start_prometheus
lab_etcdctl put /app/config original >/dev/null
wait_for 60 "the change log has the write" has_logged
wait_for 90 "Prometheus has a check without findings" is_quiet
on_host h4 "sed -i 's/=5m/=3s/' /etc/default/quorate-prod && systemctl restart quorate-maintain@prod"

log "the backups stop, and a member is lost"
on_host h4 systemctl stop quorate-backup@prod
on_host h3 systemctl stop etcd
as_account "sed -i 's/\"3h\"/\"30s\"/' cluster.hcl"
wait_for 50 "all three page" pages_are "QuorateBackupsStopped QuorateDriftCritical:h3 QuorateRecorderStopped"
on_host h3 systemctl start etcd
on_host h4 systemctl start quorate-backup@prod
wait_for 50 "only the old backup pages" pages_are QuorateBackupsStopped
as_account "sed -i 's/\"30s\"/\"3h\"/' cluster.hcl"
wait_for 90 "all alerts are resolved" is_quiet

log "an upgrade pages nobody"
as_account "sed -i 's/\"3.5.37\"/\"3.6.18\"/' cluster.hcl"
began=$SECONDS
follow account "quorate apply"
lab_at_version 3.6.18
wait_for 60 "a check without findings" is_quiet
assert_output "" "the pages" names "count_over_time(ALERTS{alertstate=\"firing\",severity=\"critical\"}[$((SECONDS - began))s])"

log "the drill"
lab_etcdctl put /app/config "after the upgrade" >/dev/null
wait_for 60 "the change log has the write" has_logged
follow account "mkdir ../drill"
as_account "sed -i '/member \"h[23]\" {\$/,/^  }/d; s/10.77.0.11/10.77.0.15/' ../drill/cluster.hcl && cat >../drill/key.txt" <"$WORK/key.txt"
follow account -as-copy
assert_output "after the upgrade" "the copy's value" host_etcdctl h5 get --print-value-only /app/config
follow account "destroy -copy"
assert_fails 1 "the copy still runs" on_host h5 pgrep -x etcd
lab_at_version 3.6.18

assert_eq "$followed" "$(page_text "$page" | grep -c '^```sh$')" "the blocks that were followed"
for key in $(s3_keys quorate); do s3 "quorate/$key" || true; done >"$WORK/bucket"
assert_no_match "the bucket has plain data" -ac -e "after the upgrade" -e "PRIVATE KEY" -l "$WORK/bucket"
