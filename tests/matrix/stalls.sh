# shellcheck shell=bash
# The faults of the fault matrix that leave the data intact: a member runs but does not respond, or its host does not let it
# start. They need systemd, and are always repaired by following the advice. Source it after tests/matrix/faults.sh.
#
# Each fault sets CAUSE to the kind that `status` must name first, and CULPRITS if not just its hosts are to be blamed.
# shellcheck disable=SC2034 # for the advice

is_silent() { ! request -m 1 "$(client_url "$1")/version"; }
await_silence() { retry 30 "$1 no longer responds" is_silent "$1"; }

# restart_with HOST LINE...: adds the lines to the unit, and begins a restart.
restart_with() {
  printf '%s\n' '[Service]' "${@:2}" |
    at "$1" 'mkdir -p /etc/systemd/system/etcd.service.d && cat >/etc/systemd/system/etcd.service.d/fault.conf'
  at "$1" 'systemctl daemon-reload && systemctl stop etcd && systemctl --no-block start etcd'
}
remove_drop_in() { at "$1" 'rm -r /etc/systemd/system/etcd.service.d && systemctl daemon-reload && systemctl reset-failed'; }
await_failure() { retry 30 "the unit of $1 has failed" at "$1" systemctl --quiet is-failed etcd; }

fault_frozen() {
  CAUSE=suspended
  at "$1" "echo 1 >\$(findmnt -n -t cgroup2 -o TARGET)\$(sed -n 's/^0:://p' /proc/$(systemd_pid "$1")/cgroup)/cgroup.freeze"
  await_silence "$1"
}

fault_open_files() {
  CAUSE=too-many-files
  restart_with "$1" LimitNOFILE=100 Restart=no
  await_failure "$1"
}
clear_open_files() { remove_drop_in "$1"; }

fault_thread_limit() {
  CAUSE=too-many-threads
  restart_with "$1" LimitNPROC=3 Restart=no
  await_failure "$1"
}
clear_thread_limit() { remove_drop_in "$1"; }

fault_file_size_limit() {
  CAUSE=file-size-limited
  restart_with "$1" LimitFSIZE=4096 Restart=no
  retry 30 "the cluster accepts a write" ctl "$INTACT" put too-large yes
  await_failure "$1"
}
clear_file_size_limit() { remove_drop_in "$1"; }

fault_database_locked() {
  CAUSE=database-locked
  at "$1" "systemctl stop etcd && systemd-run --quiet --unit=etcd-intruder flock $DATA/member/snap/db sleep 600"
  retry 10 "the database of $1 is locked" at "$1" "! flock -n $DATA/member/snap/db true"
  at "$1" systemctl --no-block start etcd
  retry 30 "$1 waits for the lock" has_logged "$1" 'flocked|another etcd process'
}
clear_database_locked() { at "$1" systemctl stop etcd-intruder; }

fault_start_timeout() {
  CAUSE=start-timed-out
  restart_with "$1" TimeoutStartSec=20ms TimeoutStopSec=20s Restart=no
  await_failure "$1"
}
clear_start_timeout() { remove_drop_in "$1"; }

fault_wrong_owner() {
  CAUSE=permission-denied
  at "$1" "systemctl stop etcd && chown -R root: $DATA"
  restart_with "$1" Restart=no
  await_failure "$1"
}

fault_certificate_copied() {
  CAUSE=certificate-mismatch
  give_peer_certificate "$1" "$INTACT"
  at "$1" 'systemctl stop etcd && systemctl --no-block start etcd'
  retry 30 "$INTACT rejects the certificate" has_logged "$INTACT" 'certificate is valid for|does not match any of'
}
clear_certificate_copied() { give_peer_certificate "$1" "$1"; }
# give_peer_certificate HOST OWNER
give_peer_certificate() {
  tar -C "$LAB_DIR/pki/$2" -cf - peer.crt peer.key | at "$1" "tar -C /etc/etcd/pki -xf - && chown -R $ACCOUNT: /etc/etcd/pki"
}

# Drops the frames between two hosts. The leader is the third, so that the cluster keeps working.
fault_link_dropped() {
  local pair
  pair="{ $(address_of "$1"), $(address_of h2) }"
  CAUSE=link-broken CULPRITS="$1 h2"
  retry 30 "$INTACT is the leader" take_lead "$INTACT"
  "${IN_NET[@]}" nft -f - <<RULES
add table bridge fault
add chain bridge fault forward { type filter hook forward priority 0; }
add rule bridge fault forward ip saddr $pair ip daddr $pair drop
RULES
  on_exit clear_link_dropped
}
clear_link_dropped() { "${IN_NET[@]}" nft delete table bridge fault 2>/dev/null || true; }
take_lead() {
  local id host
  id=$(printf %x "$(member_list "$1" | awk -v name="$1" '$4 == name { print $1 }')")
  for host in "${MEMBERS[@]}"; do ! ctl "$host" move-leader "$id" || return 0; done
  return 1
}
