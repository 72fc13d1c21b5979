#!/usr/bin/env bash
# A cluster on an older patch is told of its flaws, is defragmented safely, and loses them in an upgrade whose mirror has
# only an older patch for the intermediate rung.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support pages

# The hosts' scripts find this dd first, with which they sync its output.
install -D /dev/stdin "$WORK/bin/dd" <<SCRIPT
#!/bin/sh
case \$* in *fsync*) readlink "/proc/\$\$/fd/1" | cat >>"$WORK/synced" ;; esac
exec $(type -P dd) "\$@"
SCRIPT
# defrag_syncs COUNT: checks how many database directories a defragmentation syncs.
defrag_syncs() {
  : >"$WORK/synced"
  PATH=$WORK/bin:$PATH run_expect 0 quorate defrag -auto-approve
  assert_eq "$(sort -u "$WORK/synced" | grep -c "$SPEC/members/m./data/member/snap$")" "$1" "synced directories"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.33
use_process_spec exposed 'release = "3.5.33"' 'soak = "0s"'
without_backup_block
apply 3.5.33
put_data_v3
data=$(data_v3)

log "by default, exposure is advice"
run_expect 0 "$QUORATE" -chdir="$SPEC" drift
page_shows how-to/drift#known-flaws-of-a-release "quorate drift" '/ checks: /,/^$/'
run_expect 0 "$QUORATE" -chdir="$SPEC" drift -all
page_shows how-to/drift#known-flaws-of-a-release "quorate drift -all"
assert_all_shown how-to/drift#known-flaws-of-a-release
run_expect 0 quorate drift -json -prometheus="$WORK/metrics"
assert_eq "$(jq -r '.drift.exposure | [.patch, .flaws[].name] | join(" ")' <<<"$OUT")" \
  "3.5.37 defrag-not-synced snapshot-not-synced empty-range-end"
assert_contains "$(<"$WORK/metrics")" 'quorate_release_flaws{cluster="test",kind="data-loss"} 3'
sed -i '$i\  drift { releases = "warn" }' "$SPEC/cluster.hcl"
run_expect 2 quorate drift
assert_contains "$OUT" "release-exposure (warning)"
defrag_syncs 3

"$TESTS/fixtures/release-dir" "$RELEASES" 3.6.14 3.7.5

log "an archive with a wrong digest is not skipped for an older patch"
archive=$(echo "$RELEASES"/etcd-v3.6.14-*)
echo damaged >"${archive/3.6.14/3.6.17}"
refused 3.7.5 release-available 3.6.17
rm "${archive/3.6.14/3.6.17}"

log "the upgrade"
sed -i 's/3.5.33/3.7.5/' "$SPEC/test.auto.hclvars"
apply 3.7.5
assert_contains "$APPLIED" "3.5.33 -> 3.6.14 -> 3.7.5"
assert_contains "$APPLIED" "3.7.5 fixes defrag-not-synced, snapshot-not-synced, empty-range-end and txn-reads-compacted"
at_version 3.7.5
assert_eq "$(data_v3)" "$data" "v3 data"
assert_no_output "raft snapshots, which 3.7.5 does not need" find "$SPEC"/members/m?/data -name '*.snap'
run_expect 0 quorate drift
defrag_syncs 0
