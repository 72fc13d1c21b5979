#!/usr/bin/env bash
# Compares quorate with a hand-written script and an Ansible playbook on three lab hosts.
#
#   tests/bench/rolling-upgrade.sh [RUNS] [FROM TO]
#
# Each run installs FROM on bare hosts and upgrades to TO under a writing client, once each with the script, the
# playbook and quorate. The first two are in tests/baseline, and the playbook needs 3.1 or later. Soak is off and
# backups are verified by hash. Quorate then runs again with its default verification, to measure the cost of the test
# restore. Prints the figures of each run, then a table of medians. Needs root for the lab.
set -euo pipefail
QUORATE_PROFILE=release
# shellcheck source=tests/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"

runs=${1:-5} from=${2:-3.1.20} to=${3:-3.2.32}
need_root
(cd "$REPO" && cargo build --release --example writer --bin quorate 2>&1 | tail -n 1)
kinds=(script quorate restore)
if [[ $from != 2.* && $from != 3.0.* ]]; then
  kinds=(script ansible quorate restore)
  command -v ansible-playbook >/dev/null || fail "install Ansible first: apt-get install ansible-core"
  export LAB_PACKAGES=python3
fi
[[ -x /usr/bin/time ]] || fail "install GNU time first: apt-get install time"
start_lab 3
"$TESTS/fixtures/release-dir" "$WORK/releases" "$to" >/dev/null

median() { sort -n | awk '{ v[NR] = $1 } END { print NR % 2 ? v[(NR + 1) / 2] : (v[NR / 2] + v[NR / 2 + 1]) / 2 }'; }

# Installs the cluster without quorate, and loads ENDPOINTS and the other variables from its env file.
install() {
  "$TESTS/lab/remove-etcd" >/dev/null 2>&1 || true
  # Remove binaries staged by an earlier run, which would save this run the transfer.
  local host
  while read -r host _; do on_host "$host" rm -rf /usr/local/lib/quorate </dev/null; done <"$LAB_DIR/hosts"
  lab_etcd "$from" >/dev/null
  # shellcheck source=/dev/null
  . "$LAB_DIR/etcd.env"
  # The hosts share one disk. Flush the installation's pending writes, which would slow the members down during a run.
  sync
}

spec() {
  local verify=$1
  rm -rf "$WORK/spec"
  mkdir -p "$WORK/spec"
  cat >"$WORK/spec/cluster.hcl" <<EOF
cluster "bench" {
  version = "$to"
  connection "ssh" {
    config_file = "$LAB_DIR/ssh_config"
  }
  runtime "systemd" {
    unit  = "${UNIT%.service}.service"
    adopt = true
  }
  release {
    url        = "file://$WORK/releases/etcd-v\${version}-linux-\${arch}.tar.gz"
    sha256sums = "file://$WORK/releases/SHA256SUMS"
  }
EOF
  local host address
  while read -r host address _; do
    cat >>"$WORK/spec/cluster.hcl" <<EOF
  member "$host" {
    address = "$address"
    connection "ssh" {
      host = "$host"
    }
  }
EOF
  done <"$LAB_DIR/hosts"
  cat >>"$WORK/spec/cluster.hcl" <<EOF
  rollout {
    soak = "0s"
  }
  backup {
    verify = "$verify"
  }
}
EOF
}

net() { LAB_DIR=$LAB_DIR "$TESTS/lab/net" "$@"; }

# under_writer NAME CMD...: runs CMD while a client writes, and sets STALL to the longest write stall.
under_writer() {
  local out=$WORK/$1.writer
  shift
  rm -f "$WORK/stop"
  # shellcheck disable=SC2153 # from etcd.env
  net "$WRITER" --endpoints "$ENDPOINTS" "${WRITER_TLS[@]}" --stop-file "$WORK/stop" --ready-file "$WORK/ready" --out "$out" >"$out.log" 2>&1 &
  local writer=$!
  wait_for 20 "the writer's first write" test -e "$WORK/ready"
  "$@"
  sleep 0.5
  touch "$WORK/stop"
  wait "$writer" || fail "the writer reported a loss: $(cat "$out.log")"
  rm -f "$WORK/ready"
  STALL=$(grep -o '"longest_stall_ms":[0-9.]*' "$out.log" | head -1 | cut -d: -f2)
}

by_script() {
  LINE=$(net "$TESTS/baseline/rolling-upgrade.sh" "$to" "$WORK/script-backup")
  TOTAL=$(grep -o '"total_s":[0-9.]*' <<<"$LINE" | cut -d: -f2)
  MOVED=$(grep -o '"cluster_version_s":[0-9.]*' <<<"$LINE" | cut -d: -f2)
}

cluster_version_moved() { net curl -fsS -m 2 "${ENDPOINTS%%,*}/version" | grep "\"etcdcluster\":\"${to%.*}\."; }

by_ansible() {
  local begin=$EPOCHREALTIME
  # shellcheck disable=SC2153 # from etcd.env
  net env LC_ALL=C.UTF-8 ANSIBLE_PIPELINING=true ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3 \
    "ANSIBLE_SSH_CONTROL_PATH_DIR=$WORK/cp" "ANSIBLE_SSH_ARGS=-F $LAB_DIR/ssh_config -o ControlMaster=auto -o ControlPersist=10" \
    ansible-playbook -i h1,h2,h3 "$TESTS/baseline/rolling-upgrade.yml" -e "new_binary=$("$TESTS/fixtures/get" "$to")/etcd" \
    -e "backup_file=$WORK/ansible-snapshot.db binary=$BINARY unit=$UNIT" >"$WORK/ansible" 2>&1 </dev/null ||
    fail "ansible: $(tail -n 20 "$WORK/ansible")"
  TOTAL=$(awk -v a="$begin" -v b="$EPOCHREALTIME" 'BEGIN { printf "%.3f", b - a }')
  wait_for 20 "the cluster version changes" cluster_version_moved
  MOVED=$(awk -v a="$begin" -v b="$EPOCHREALTIME" 'BEGIN { printf "%.3f", b - a }')
}

# Sets TOTAL to the time until the last member was done, and MOVED to the time until the run ended.
by_quorate() {
  local begin=$EPOCHREALTIME
  rm -f "$WORK/time"
  net /usr/bin/time -o "$WORK/time" -f '%M' "$QUORATE" -chdir="$WORK/spec" apply -auto-approve -json >"$WORK/events" 2>"$WORK/errors" ||
    fail "apply: $(tail -n 3 "$WORK/events" "$WORK/errors")"
  MOVED=$(awk -v a="$begin" -v b="$EPOCHREALTIME" 'BEGIN { printf "%.3f", b - a }')
  # The time that etcd took to change the cluster version is the wait of the step that finishes the rung.
  local run waited
  run=$(find "$WORK/spec/.quorate/runs" -name journal.jsonl)
  waited=$(jq --slurpfile plan "${run%/*}/plan.json" 'select(.entry == "step-done"
    and .step == ($plan[0].rungs[0].steps[] | select(.action.type == "finish") | .id)) | .waited_ms' "$run")
  TOTAL=$(awk -v a="$MOVED" -v w="$waited" 'BEGIN { printf "%.3f", a - w / 1000 }')
  MEMORY=$(tail -n 1 "$WORK/time")
}

# Plans first, as a user would, which also caches the release. Times each observation with fresh connections. The first
# one hashes every binary, and the others use the cache.
time_observations() {
  local kind begin
  # The members have only just started.
  sleep 2
  for kind in first status plan; do
    begin=$EPOCHREALTIME
    # status exits with 2 here, because a different version is declared.
    QUORATE_LOG=info net "$QUORATE" -chdir="$WORK/spec" "${kind/first/plan}" >/dev/null 2>"$WORK/looked" || [[ $? == 2 ]]
    echo "$kind $(awk -v a="$begin" -v b="$EPOCHREALTIME" 'BEGIN { printf "%.3f", b - a }')" | tee -a "$WORK/rows"
  done
}

: >"$WORK/rows"
for ((round = 1; round <= runs; round++)); do
  install
  under_writer script by_script
  echo "script $TOTAL $MOVED $STALL" | tee -a "$WORK/rows"
  if [[ ${kinds[1]} == ansible ]]; then
    install
    under_writer ansible by_ansible
    echo "ansible $TOTAL $MOVED $STALL" | tee -a "$WORK/rows"
  fi
  install
  spec hash
  time_observations
  under_writer quorate by_quorate
  echo "quorate $TOTAL $MOVED $STALL $MEMORY" | tee -a "$WORK/rows"
  install
  spec restore
  time_observations
  under_writer restore by_quorate
  echo "restore $TOTAL $MOVED $STALL $MEMORY" | tee -a "$WORK/rows"
done

column_median() { grep "^$1 " "$WORK/rows" | cut -d' ' -f"$2" | median; }
column_max() { grep "^$1 " "$WORK/rows" | cut -d' ' -f"$2" | sort -n | tail -n 1; }
echo
echo "rolling upgrade $from -> $to, three hosts, $runs runs, medians"
printf '%-34s %8s %8s %14s %10s\n' "" "upgrade" "+ bump" "stall (max)" "memory"
for kind in "${kinds[@]}"; do
  case $kind in
    script) label="hand-written script" ;;
    ansible) label="Ansible playbook" ;;
    quorate) label="quorate, backup by hash" ;;
    restore) label="quorate, test restore" ;;
  esac
  memory=-
  [[ $kind == script || $kind == ansible ]] || memory=$(awk -v kb="$(column_max "$kind" 5)" 'BEGIN { printf "%.0f MB", kb / 1024 }')
  printf '%-34s %6.2f s %6.2f s %5.0f (%4.0f) ms %10s\n' "$label" "$(column_median "$kind" 2)" "$(column_median "$kind" 3)" \
    "$(column_median "$kind" 4)" "$(column_max "$kind" 4)" "$memory"
done
printf 'plan on three cold hosts: %.2f s (slowest %.2f s); first observation, which hashes all binaries: %.2f s\n' \
  "$(column_median plan 2)" "$(column_max plan 2)" "$(column_median first 2)"
printf 'status: %.2f s (slowest %.2f s)\n' "$(column_median status 2)" "$(column_max status 2)"
printf 'round trips per host for a plan: %s\n' "$(sed -n 's/.*round_trips=//p' "$WORK/looked")"
awk -v q="$(column_median quorate 2)" -v s="$(column_median script 2)" 'BEGIN { printf "ratio quorate / script: %.2f\n", q / s }'
