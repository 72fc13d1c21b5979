#!/usr/bin/env bash
# Compares `drift -all` on many declared clusters against plain `ssh true` logins to the same targets at the same
# parallelism.
#
#   tests/bench/fleet-sweep.sh [CLUSTERS [PARALLELISM [RUNS [SWEEPS]]]]      default 100, 10, 9 and "first later fresh"
#
# Every cluster has three members with SSH names of their own, which all lead to the lab's three hosts. The first sweep
# starts from an empty state, so it also hashes every binary. A later sweep has its cache. A fresh job starts with an empty
# directory, and shares its state in S3 with an earlier one. Prints each run, then the medians. Needs root.
set -euo pipefail
QUORATE_PROFILE=${QUORATE_PROFILE:-release}
. "$(dirname "$0")/../prelude.sh"
use_support s3

clusters=${1:-100} parallelism=${2:-10} runs=${3:-9} sweeps=${4:-first later fresh} version=3.5.33
need_root
. "$TESTS/bench/lib.sh"
# With the default ciphers, whichever build is measured.
QUORATE_PROFILE=release start_lab 3
lab_etcd "$version"

mkdir "$WORK/spec"
cd "$WORK/spec"
sed -E 's/^Host (h[123]) .*/& *-\1/' "$LAB_DIR/ssh_config" >ssh_config
seq -f 'c%05.0f' "$clusters" >names
cat >fleet.hcl <<SPEC
cluster "all" {
  for_each = toset(split("\n", trimspace(file("names"))))
  version  = "$version"
  connection "ssh" { config_file = "ssh_config" }
  runtime "systemd" { adopt = true }
$(for host in 1 2 3; do
  printf '  member "h%s" {\n    address = "10.77.0.1%s"\n    connection "ssh" { host = "%s-h%s" }\n  }\n' \
    "$host" "$host" "\${each.key}" "$host"
done)
}
SPEC

start_s3
"$TESTS/lab/expose" "${S3_PORTS[0]}" &
on_exit stop_child $!
cp -r "$WORK/spec" "$WORK/job"
SPEC=$WORK/job S3_ENDPOINT=http://10.77.0.1:${S3_PORTS[0]} use_s3_state

# measure NAME CMD...: adds a row with the seconds and the peak memory of the largest process, in MB.
measure() {
  "${IN_NET[@]}" python3 -c '
import resource, subprocess, sys, time
began = time.monotonic()
status = subprocess.call(sys.argv[3:])
with open(sys.argv[1], "a") as out:
    print(sys.argv[2], f"{time.monotonic() - began:.1f} {resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss / 1024:.0f}", file=out)
sys.exit(status)' "$WORK/rows" "$@"
}
# sweep NAME DIR
sweep() {
  measure "$1" "$QUORATE" -chdir="$WORK/$2" drift -all -parallelism="$parallelism" >"$WORK/table" 2>"$WORK/progress" ||
    fail "$(head -n 30 "$WORK/table"; tail "$WORK/progress")"
  assert_eq "$(grep -c '  no drift' "$WORK/table")" "$clusters" "clusters without drift"
}

# As in the sweep, a cluster's three logins run together.
log_in() {
  # shellcheck disable=SC2016 # for the inner shell
  measure logins xargs -a names -P "$parallelism" -n 1 sh -c '
    ssh -F ssh_config "$1-h1" true & one=$!
    ssh -F ssh_config "$1-h2" true & two=$!
    ssh -F ssh_config "$1-h3" true && wait $one && wait $two' sh || fail "a login failed"
}

[[ $sweeps != *fresh* ]] || sweep earlier job
for ((round = 1; round <= runs; round++)); do
  rm -rf "$WORK"/{spec,job}/.quorate
  sweep first spec
  log_in
  [[ $sweeps != *later* ]] || sweep later spec
  [[ $sweeps != *fresh* ]] || sweep fresh job
  tail -n "$(wc -w <<<"logins $sweeps")" "$WORK/rows"
done

echo "$clusters clusters, $parallelism at a time, $runs runs: $((clusters * 3)) logins take $(median logins 2) s"
for name in $sweeps; do
  echo "$name sweep: $(median "$name" 2) s, $(ratio "$name" logins 2) times the logins, $(largest "$name" 3) MB"
done
