# shellcheck shell=bash
# The faults of the fault matrix. Source it after tests/matrix/layouts.sh.
#
# fault_NAME HOST... injects a fault, and waits for the proof that it took effect. It records what a repair has to deal
# with in these lists. If a repair is refused until the user acts, clear_NAME HOST... does that.
BROKEN=() # members that have to be rebuilt
GONE=()   # those of them whose host is gone
STRAY=()  # hosts that are in the member list but not in the spec

# inject_fault: injects $FAULT into one member or a majority, and checks that the cluster keeps or loses its quorum.
inject_fault() {
  VICTIMS=(h1)
  ! loses_quorum || VICTIMS=(h1 h2)
  "fault_$(name_of_fault)" "${VICTIMS[@]}"
  if loses_quorum; then
    wait_for 20 "$INTACT has lost its leader" has_no_leader "$INTACT"
  else
    retry 20 "the cluster still accepts writes" ctl "$INTACT" put after-the-fault yes
  fi
}
clear_fault() { "clear_$(name_of_fault)" "${VICTIMS[@]}"; }
can_clear_fault() { [[ $LAYOUT != external ]] && declare -F "clear_$(name_of_fault)" >/dev/null; }
loses_quorum() { [[ $FAULT == *-majority ]]; }
name_of_fault() {
  local name=${FAULT%-majority}
  echo "${name//-/_}"
}

# The members stay stopped, because a start as root would create the directory again. A mount point cannot be removed,
# so it is left as a new disk would be.
fault_data_gone() {
  BROKEN=("$@")
  for_hosts remove_data "$@"
}
remove_data() {
  "${RUNTIME}_stop" "$1"
  if [[ $DISK == "$DATA" ]]; then harm "$1" "lose_data $DATA"; else at "$1" "rm -r $DATA"; fi
}

fault_db_truncated() { damage "truncate_database $DATA" 'SIGBUS|panic|"fatal"| C \| ' "$@"; }
fault_wal_corrupt() { damage "corrupt_log $DATA $SEED_MARK" 'crc mismatch' "$@"; }

# harm HOST COMMAND: runs a command that uses the functions of damage.sh.
harm() { at "$1" "$(<"$TESTS/matrix/damage.sh")"$'\n'"$2"; }

# damage COMMAND PATTERN HOST...: crashes the members with their data changed by COMMAND, as a power cut might. They
# are restarted in a loop, and must log PATTERN.
damage() {
  local host
  local -A pids=()
  BROKEN=("${@:3}")
  for host in "${BROKEN[@]}"; do
    pids[$host]=$("${RUNTIME}_pid" "$host")
    harm "$host" "kill -STOP ${pids[$host]} && $1"
  done
  for host in "${BROKEN[@]}"; do at "$host" "kill -9 ${pids[$host]}"; done
  for host in "${BROKEN[@]}"; do retry 30 "$host logs $2" has_logged "$host" "$2"; done
}
has_logged() { "${RUNTIME}_log" "$1" | grep -E "$2"; }

# The members crash when their databases have to grow. They stay stopped, or they would need no repair once the disk has
# space again.
fault_disk_full() {
  local host
  BROKEN=("$@")
  for_hosts fill_disk "$@"
  # The write may fail, if it costs the cluster its leader or its quorum.
  head -c 500000 /dev/zero | tr '\0' x | ctl "$INTACT" --command-timeout=1s put too-large || true
  for host in "$@"; do retry 30 "$host runs out of space" has_logged "$host" 'no space left on device'; done
  for_hosts "${RUNTIME}_stop" "$@"
  for_hosts fill_disk "$@"
}
fill_disk() { retry 10 "the disk of $1 is full" shrink_disk "$1"; }
shrink_disk() {
  at "$1" "mount -o remount,size=\$((\$(df -k --output=used $DISK | tail -n 1)))k $DISK &&
    test \$(df -k --output=avail $DISK | tail -n 1) = 0"
}
clear_disk_full() {
  local host
  for host in "$@"; do at "$host" "mount -o remount,size=$DISK_SIZE $DISK"; done
}

# shellcheck disable=SC2034 # for the repairs
fault_host_gone() {
  BROKEN=("$@") GONE=("$@")
  for_hosts power_off "$@"
}

# A fourth voter leaves the cluster its quorum. For a majority, the cluster is taken back to one member, which loses its
# quorum when the second is added.
fault_unstarted_voter() {
  local host
  if ! loses_quorum; then
    add_stray
    return
  fi
  BROKEN=("$@")
  for host in "$@"; do
    retry 30 "$host has left" remove_member "$host"
    "${RUNTIME}_stop" "$host"
    harm "$host" "lose_data $DATA"
  done
  retry 30 "$1 is listed again" add_member "$1"
}

fault_leftover_learner() { add_stray --learner; }

add_stray() {
  STRAY=("${SPARES[0]}")
  prepare_host "${STRAY[0]}"
  retry 30 "${STRAY[0]} is listed" add_member "${STRAY[0]}" "$@"
}

# etcd refuses these changes for five seconds after a member has connected, and may apply one that it reports as failed.
add_member() {
  ctl "$INTACT" member add "$1" --peer-urls="$(peer_url "$1")" "${@:2}" || true
  is_listed "$1"
}
remove_member() {
  local list id
  list=$(member_list "$INTACT") || return
  id=$(awk -v name="$1" '$4 == name { print $1 }' <<<"$list")
  [[ -z $id ]] || ctl "$INTACT" member remove "$(printf %x "$id")"
}
