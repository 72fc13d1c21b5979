#!/usr/bin/env bash
# A checkout that has missed the move of two members calls its spec outdated, and builds no second cluster.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
start_lab 5
lab_etcd 3.5.37 --hosts "h1 h2 h3" --config env
use_lab_spec current adopt 'release = "3.5.37"' 'soak = "0s"' 'verify = "hash"'
run_expect 0 quorate backup
backup=$(basename "$(dirname "$(journal)")")
cp -a "$SPEC" "$WORK/stale"

etcdctl() { etcdctl_at 10.77.0.11:2379,10.77.0.12:2379,10.77.0.13:2379 "$@"; }
# The leader then runs at an address that the spec no longer has, and cannot be asked to transfer leadership.
etcdctl move-leader "$(etcdctl member list | sed -n 's/, started, h2,.*//p')"

log "h2 and h3 move, and their old hosts keep the data of removed members"
for move in 2:4 3:5; do
  sed -i "s/10.77.0.1${move%:*}/10.77.0.1${move#*:}/" "$SPEC/cluster.hcl"
  run_expect 0 quorate apply -auto-approve "-replace=h${move%:*}"
done

SPEC=$WORK/stale
run_expect 2 quorate status
assert_contains "$OUT" "the spec is outdated"
assert_contains "$OUT" "declare h2 at 10.77.0.14"
assert_not_contains "$OUT" "no quorum"
assert_not_contains "$OUT" "quorate recover"
run_expect 1 quorate recover -auto-approve
run_expect 1 quorate restore -auto-approve "$backup"
assert_contains "$OUT$ERR" "10.77.0.14"

log "a partial list of members"
SPEC=$WORK/current
sed -i -e '/member "h3"/d' -e '/^  rollout {/a unlisted_members = "remove"\nmin_members = 3' "$SPEC/cluster.hcl"
run_expect 1 quorate apply -auto-approve
assert_contains "$OUT$ERR" "(min-members)"
listed=$(etcdctl member list)
assert_eq "$(grep -o '10.77.0.1.:2380' <<<"$listed" | sort | xargs)" "10.77.0.11:2380 10.77.0.14:2380 10.77.0.15:2380"
