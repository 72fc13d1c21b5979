#!/usr/bin/env bash
# Checks that the example CronJob's command line is valid, and that quorate reads a spec that is mounted as the kubelet
# mounts a ConfigMap: as symbolic links in a read-only directory.
# suite: default
. "$(dirname "$0")/../../../prelude.sh"

CRONJOB=$REPO/examples/drift/cronjob.yaml

command_line() {
  local words dir=$WORK/spec
  mapfile -t words < <(sed -n 's/^ *command: //p' "$CRONJOB" | jq -r '.[]')
  assert_eq "${words[0]:-}" quorate "the container's program"
  mkdir -p "$dir/..2026_01_02"
  sed 's/10\.0\.0\./127.0.0./' "$REPO/examples/drift/cluster.hcl" >"$dir/..2026_01_02/cluster.hcl"
  echo "quorate {
  state \"local\" {
    path = \"$WORK/state\"
  }
}" >>"$dir/..2026_01_02/cluster.hcl"
  ln -s ..2026_01_02 "$dir/..data"
  ln -s ..data/cluster.hcl "$dir/cluster.hcl"
  cd "$dir"
  run_expect 1 env "HOME=$WORK" "$QUORATE" "${words[@]:1}"
  assert_contains "$ERR" "cannot check any host of cluster prod"
  assert_eq "$(ls "$dir")" cluster.hcl "contents of the spec directory"
  run_expect 1 env "HOME=$WORK" "$QUORATE" "${words[@]:1}" -no-colour
  assert_not_contains "$ERR" "cannot check any host"
}

command_line
