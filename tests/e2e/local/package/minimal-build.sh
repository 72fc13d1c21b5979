#!/usr/bin/env bash
# The quickstart's own build, which has no optional feature, runs the quickstart, and names the feature that a spec needs.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

TMPDIR=$WORK run_expect 0 "$REPO/examples/quickstart/run"
assert_contains "$OUT" "all 100 keys are present"
minimal=${BUILD%/*}/minimal/debug/quorate

# lacks FEATURE BLOCK ARGUMENT...: the command fails on a cluster with this block.
lacks() {
  local feature=$1 block=$2
  mkdir -p "$WORK/$feature"
  printf '%s\n' 'cluster "kv" {' 'version = "3.5.37"' 'member "kv-0" { address = "kv-0" }' "$block" '}' >"$WORK/$feature/cluster.hcl"
  run_expect 1 "$minimal" -chdir="$WORK/$feature" "${@:3}"
  assert_contains "$OUT$ERR" "\"$feature\""
  assert_contains "$OUT$ERR" "--locked"
}

lacks encryption "backup { encrypt_to = [\"$(age-keygen 2>/dev/null | age-keygen -y)\"] }" validate
lacks cloud-stores 'backup { to = "s3://backups/etcd" }' backup list
lacks kubernetes $'runtime "statefulset" {\n namespace = "db"\n name = "kv"\n}' status
