# shellcheck shell=bash
# The repairs of the fault matrix, by a user who imported the cluster while it was healthy and knows the right command.
# Source it after tests/matrix/faults.sh.

# The host that each member is on after the repair.
declare -A HOST_OF=([h1]=h1 [h2]=h2 [h3]=h3)

# import_spec STATUS HOST...
import_spec() {
  local options=("-ssh-config=$LAB_DIR/ssh_config")
  [[ $LAYOUT != external ]] || options=(-external "${CURL_TLS[@]}")
  SPEC=$WORK/spec
  mkdir "$SPEC"
  [[ $RUNTIME != systemd ]] || options+=("-release=file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz")
  [[ $AUTH != auth ]] || options+=(-etcd-user=root)
  run_quorate "$1" import "${options[@]}" "${@:2}"
  grep -q '^  rollout {$' "$SPEC/cluster.hcl" || add_to_spec 'rollout {\n  }'
  # The hosts' files are their owner's, so a member that moves stays in the others' options.
  add_to_spec 'accept = ["initial-cluster-outdated"]'
  # The timeouts only shorten a case that fails.
  sed -i 's/^  rollout {$/&\n    soak = "0s"\n    ready_timeout = "60s"\n    catch_up_timeout = "60s"/' "$SPEC/cluster.hcl"
}
add_to_spec() { sed -i "\$i\\  $1" "$SPEC/cluster.hcl"; }

# choose_repair: edits the spec as the fault requires, and sets REPAIR to the command.
choose_repair() {
  local host spare=0
  for host in "${GONE[@]}"; do move_member "$host" "${SPARES[spare++]}"; done
  for host in "${STRAY[@]}"; do
    add_to_spec "member \"$host\" {\n    address = \"$(address_of "$host")\"\n    state = \"absent\"\n  }"
  done
  if loses_quorum; then
    REPAIR=(recover -auto-approve "${GONE[@]/#/-lost=}")
    # With room on their disks, the members could also be started.
    [[ $FAULT != disk-full* ]] || REPAIR+=(-accept=quorum-has-data)
  else
    REPAIR=(apply -auto-approve "${BROKEN[@]/#/-replace=}")
  fi
}

# move_member NAME HOST
move_member() {
  HOST_OF[$1]=$2
  prepare_host "$2"
  sed -i "/^  member \"$1\" {/,/^  }/s/$(address_of "$1")/$(address_of "$2")/" "$SPEC/cluster.hcl"
}

# run_quorate STATUS ARG...: checks the exit status, and prints the command and its output as they come.
run_quorate() {
  local status=0
  echo "\$ quorate ${*:2}"
  quorate "${@:2}" </dev/null 2>&1 | tee "$WORK/output" || status=$?
  [[ $status == "$1" ]] || fail "$2 exited with $status, expected $1: $(first_error "$WORK/output")"
}
first_error() { { grep -m 1 -A 2 -E '^Error|failed' "$1" || tail -n 2 "$1"; } | tr -s ' \n' ' ' | cut -c1-240; }

# The repair must fail, and leave everything as it was.
assert_repair_refused() {
  local status=0
  # etcd writes to its database in every round of a restart loop, before it finds the damage in its log.
  [[ $FAULT != wal-corrupt* ]] || for_hosts "${RUNTIME}_stop" "${BROKEN[@]}"
  cluster_state >"$WORK/before"
  (run_quorate 1 "${REPAIR[@]}") || status=$?
  cluster_state >"$WORK/after"
  diff "$WORK/before" "$WORK/after" || fail "${REPAIR[0]} changed the cluster instead of refusing: $(first_error "$WORK/output")"
  [[ $status == 0 ]] || fail "${REPAIR[0]} was not refused"
}

# Prints the member list, and each host's processes, definition and data. The files of a running member change, so only
# their identity is printed.
cluster_state() {
  local host
  member_list "$INTACT"
  for host in $(used_hosts); do
    [[ ! -e $LAB_DIR/$host.off ]] || continue
    echo "== $host"
    "${RUNTIME}_definition" "$host"
    at "$host" "find /srv/disk \\( -type d -o -name db -o -name '*.wal' \\) -printf '%p %i %u %m\n' | sort
      pidof etcd || find /srv/disk -type f -exec cksum {} + | sort -k 3"
  done
}

# kill_repair INTENT[+MS]: starts the repair, and kills it that long after its journal first has the intent. The delay
# moves the kill into the effect.
kill_repair() {
  local intent=${1%+*} pattern status=0
  pattern="\"entry\":\"intent\".*\"(effect|type)\":\"$intent\""
  echo "\$ quorate ${REPAIR[*]}  # to be killed at $1"
  in_background "${REPAIR[@]}"
  journal_reaches "$RUN" 1 "$pattern"
  [[ $1 != *+* ]] || sleep "${1#*+}e-3"
  kill -9 "$RUN" 2>/dev/null || true
  wait "$RUN" 2>/dev/null || status=$?
  cat "$WORK/run"
  # A run may finish between its last intent and the kill.
  [[ $status == 137 || $status == 0 ]] || fail "${REPAIR[0]} exited with $status before the kill: $(first_error "$WORK/run")"
  grep -qE "$pattern" "$(journal)" || fail "${REPAIR[0]} never reached the kill point $intent"
  retry 30 "the hosts are unlocked" hosts_are_unlocked
}
hosts_are_unlocked() {
  local host
  for host in "${HOST_OF[@]}"; do
    # shellcheck disable=SC2016 # the host expands these
    at "$host" 'for lock in /run/quorate/*.lock; do [ ! -e "$lock" ] || flock -n "$lock" true || exit; done' || return
  done
}
