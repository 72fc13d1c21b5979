#!/usr/bin/env bash
# A backup has the v2 keys of a cluster whose v2 API is off, and a restore brings them back. Without such keys, it is a v3
# snapshot alone.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support members recover

serve_v2() { run_expect 0 quorate apply -auto-approve -var "settings={ enable-v2 = \"$1\" }"; }
# A restore replays the WAL without the old members' entries, which changes the indexes.
v2_keys() { data_v2 "$(endpoint "$1")" | jq -c 'del(.. | .createdIndex?, .modifiedIndex?)'; }
backup_files() { ls "$(quorate backup list -json | jq -r '.backups[-1].dir')"; }

for version in 3.5.37 3.4.23; do
  "$TESTS/fixtures/release-dir" "$RELEASES" "$version"
  use_members_spec "v$version" "$version" 'settings = { enable-v2 = "false" }' 'settings_policy = "rewrite"' 'v2_settle = "0s"'
  run_expect 0 quorate apply -auto-approve
  ctl m1 put route '{"PUT":"/1/users"}' >/dev/null
  run_expect 0 quorate backup
  assert_not_printed v2.tar.gz backup_files

  serve_v2 true
  put_data_v2 "$(endpoint m1)"
  v2=$(v2_keys m1)
  serve_v2 false
  ctl m1 put last saved >/dev/null
  run_expect 0 quorate backup
  assert_contains "$(backup_files)" v2.tar.gz

  ctl m1 put last changed >/dev/null
  run_expect 0 quorate restore -auto-approve -accept=revisions-go-back latest
  assert_output saved "the v3 key" ctl m3 get last --print-value-only
  serve_v2 true
  assert_output "$v2" "the v2 keys" v2_keys m3
done
