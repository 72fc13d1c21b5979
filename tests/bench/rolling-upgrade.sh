#!/usr/bin/env bash
# Compares quorate with a hand-written script and an Ansible playbook on three lab hosts.
#
#   tests/bench/rolling-upgrade.sh [RUNS [FROM TO [MEGABYTES [large|small|kubernetes]]]]
#
# Each run installs FROM on bare hosts and upgrades to TO under a writing client, once with the script in tests/baseline and
# once with quorate. ANSIBLE=1 adds the playbook, which needs 3.1 or later. Soak is off, and the rest is the default. With
# MEGABYTES, the members start with that much data, and each one's downtime is measured too. That needs
# 3.5 or later, and fifteen times as much disk space. Prints each run, then a table of medians. Needs root for the lab.
#
# DEFAULTS=1 adds a run without the `soak` setting. WATCHES=1 keeps a watch open on each member, as Kubernetes does.
#
# OTHER_BUILDS="PATH..." adds other binaries of quorate to each round. NO_SHA=1 hides the SHA instructions of an x86 processor
# from quorate and from openssl on the hosts.
#
# KEEP_EVENTS=DIR keeps the output of the last run, and the verdict of its writer.
#
# ROUND_TRIP=100 puts that many milliseconds between the hosts and both the tool and the client. RATE=10mbit also limits that link.
set -euo pipefail
QUORATE_PROFILE=release
# shellcheck source=tests/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"

runs=${1:-9} from=${2:-3.1.20} to=${3:-3.2.32} megabytes=${4:-} shape=${5:-large}
need_root
# shellcheck source=tests/bench/lib.sh
. "$TESTS/bench/lib.sh"
# shellcheck source=tests/bench/data.sh
. "$TESTS/bench/data.sh"
read -ra other_builds <<<"${OTHER_BUILDS:-}"
kinds=(script "${other_builds[@]}" quorate ${DEFAULTS:+defaults})
if [[ -n ${ANSIBLE:-} ]]; then
  kinds+=(ansible)
  command -v ansible-playbook >/dev/null || fail "install Ansible first: apt-get install ansible-core"
  export LAB_PACKAGES=python3
fi
start_lab 3
if [[ -n ${NO_SHA:-} ]]; then
  export OPENSSL_ia32cap='~0:~0x20000000'
  for host in h1 h2 h3; do on_host "$host" 'cat >>/etc/environment' <<<"OPENSSL_ia32cap=$OPENSSL_ia32cap"; done
  assert_eq "$("${IN_NET[@]}" ssh -F "$LAB_DIR/ssh_config" h1 printenv OPENSSL_ia32cap)" "$OPENSSL_ia32cap" "the mask on a host"
fi
"$TESTS/fixtures/release-dir" "$WORK/releases" "$to" >/dev/null
link=br0
if [[ -n ${ROUND_TRIP:-} ]]; then
  "$TESTS/lab/distance" "$ROUND_TRIP"
  link=controller
fi

# Installs the cluster without quorate, and loads ENDPOINTS and the other variables from its env file.
install() {
  "$TESTS/lab/remove-etcd" >/dev/null 2>&1 || true
  # Remove binaries staged by an earlier run, which would save this run the transfer.
  local host
  while read -r host _; do on_host "$host" rm -rf /usr/local/lib/quorate </dev/null; done <"$LAB_DIR/hosts"
  rm -rf "$WORK/script-backup" "$WORK/spec"
  lab_etcd "$from" ${megabytes:+--config env} >/dev/null
  if [[ -n $megabytes ]]; then
    prepare_hosts
    load_snapshot
  fi
  # The hosts share one disk. Flush the installation's pending writes, which would slow the members down during a run.
  sync
}

spec() { # KIND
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
  [[ $1 == defaults ]] || echo '  rollout { soak = "0s" }' >>"$WORK/spec/cluster.hcl"
  echo '}' >>"$WORK/spec/cluster.hcl"
}

net() { LAB_DIR=$LAB_DIR "$TESTS/lab/net" "$@"; }

# under_writer NAME CMD...: runs CMD while a client writes, and sets STALL to the longest write stall and
# SLOWEST to the slowest write.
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
  STALL=$(jq .longest_stall_ms "$out")
  SLOWEST=$(jq .slowest_write_ms "$out")
  [[ -z ${KEEP_EVENTS:-} ]] || cp "$out" "$KEEP_EVENTS"
}

# with_watches CMD...: runs CMD while each member has a watch, whose client connects again after a stop.
with_watches() {
  local endpoint etcdctl
  etcdctl=$("$TESTS/fixtures/get" "$to")/etcdctl
  for endpoint in ${ENDPOINTS//,/ }; do net "$etcdctl" --endpoints "$endpoint" watch "$WORK" >/dev/null 2>&1 & done
  "$@"
  pkill -f "watch $WORK"
}

by_script() {
  LINE=$(net "$TESTS/baseline/rolling-upgrade.sh" "$to" "$WORK/script-backup")
  echo "  $LINE"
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
  TOTAL=$(seconds_since "$begin")
  wait_for 20 "the cluster version changes" cluster_version_moved
  MOVED=$(seconds_since "$begin")
}

# Sets TOTAL to the time until the last member was done, and MOVED to the time until the run ended.
by_quorate() {
  local begin=$EPOCHREALTIME
  net "$QUORATE" -chdir="$WORK/spec" apply -auto-approve -json >"$WORK/events" 2>"$WORK/errors" &
  local job=$!
  peak_memory "$QUORATE -chdir=$WORK/spec apply" >"$WORK/memory" &
  wait "$job" || fail "apply: $(tail -n 3 "$WORK/events" "$WORK/errors")"
  MOVED=$(seconds_since "$begin")
  print_profile "$begin" "$EPOCHREALTIME" "$WORK/events"
  TOTAL=$(jq -s --argjson begin "$begin" 'map(select(.type == "event"))
    | (map(select(.event.effect.operation.type? == "start")) | last.event.step) as $last
    | map(select(.event.entry == "step-done" and .event.step == $last))[0].at
    | (.[:19] + "Z" | fromdate) + ("0" + .[19:-1] | tonumber) - $begin | . * 1000 | round / 1000' "$WORK/events")
  [[ -z ${KEEP_EVENTS:-} ]] || cp "$WORK/events" "$WORK/errors" "$KEEP_EVENTS"
  wait $!
  MEMORY=$(<"$WORK/memory")
}

# limited CMD...: runs CMD with the link's limit, which the installation does not need.
limited() {
  [[ -z ${RATE:-} ]] || "$TESTS/lab/limit" "$RATE"
  "$@"
  [[ -z ${RATE:-} ]] || "$TESTS/lab/limit" none
}
bytes_sent() { net ip -json -statistics link show "$link" | jq '.[0].stats64.tx.bytes'; }

# measure KIND: adds a row with the time, the time until the cluster version changed, the longest stall, the memory, the
# kilobytes that the tool and the client have sent, and the slowest write.
measure() {
  local tool=$1 QUORATE=$QUORATE downtime_of=() sent_before
  [[ $1 != */* ]] || tool=quorate QUORATE=$1
  [[ $1 != defaults ]] || tool=quorate
  [[ -z $megabytes ]] || downtime_of=(downtimes "$1-down" 2379 "h1 h2 h3")
  MEMORY=0
  install
  spec "$1"
  # Plans first, as a user would, which also caches the release. The members have only just started.
  sleep 2
  [[ $tool != quorate ]] || net "$QUORATE" -chdir="$WORK/spec" plan >/dev/null
  sent_before=$(bytes_sent)
  limited ${WATCHES:+with_watches} "${downtime_of[@]}" under_writer "$tool" "by_$tool"
  echo "$1 $TOTAL $MOVED $STALL $MEMORY $((($(bytes_sent) - sent_before) / 1000)) $SLOWEST" | tee -a "$WORK/rows"
}

[[ -z $megabytes ]] || make_snapshot "$from" "$megabytes" "$shape"
for ((round = 1; round <= runs; round++)); do
  for kind in "${kinds[@]}"; do measure "$kind"; done
done

echo
echo "rolling upgrade $from -> $to, three hosts, $runs runs, medians"
printf '%-10s %15s %15s %22s %14s %8s\n' "" upgrade "+ bump" "stall (max)" "slowest write" sent
for kind in "${kinds[@]}"; do
  printf '%-10s %6.2f s (%s) %6.2f s (%s) %5.0f (%4.0f) ms (%s) %11.0f ms %5.0f MB\n' "$kind" \
    "$(median "$kind" 2)" "$(ratio "$kind" script 2)" "$(median "$kind" 3)" "$(ratio "$kind" script 3)" \
    "$(median "$kind" 4)" "$(largest "$kind" 4)" "$(ratio "$kind" script 4)" "$(median "$kind" 7)" "$(median "$kind" 6)e-3"
done
echo "peak memory $(($(largest quorate 5) / 1024)) MB"
[[ -z $megabytes ]] ||
  echo "downtime of a member: script $(median script-down 3) s, quorate $(median quorate-down 3) s, ratio $(ratio quorate-down script-down 3)"
