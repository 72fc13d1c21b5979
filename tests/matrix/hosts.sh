# shellcheck shell=bash
# Access to the hosts and members of the fault matrix. Source it after tests/support/lib.sh, and set LAB_DIR.

MEMBERS=(h1 h2 h3)
# shellcheck disable=SC2034 # for the other files
{
  SPARES=(h4 h5)
  # No fault touches this member. It comes last, so that a repair cannot choose it just by taking the first.
  INTACT=h3
  # Every layout keeps its data on a tmpfs, which can be made full and needs no time to sync.
  DATA=/srv/disk/etcd
  DISK=/srv/disk
  DISK_SIZE=2g
}
CTL_LOGIN=()

address_of() { echo "10.77.0.1${1#h}"; }
client_url() { echo "${ENDPOINTS%%:*}://$(address_of "$1"):2379"; }
peer_url() { echo "${ENDPOINTS%%:*}://$(address_of "$1"):2380"; }

# at HOST COMMAND: like on_host, but over one connection that lasts as long as the host.
at() { shared_ssh -o ControlMaster=auto -o ControlPersist=yes "$1" -- "${@:2}"; }
shared_ssh() { "${IN_NET[@]}" ssh -F "$LAB_DIR/ssh_config" -o BatchMode=yes -o "ControlPath=$LAB_DIR/%n.ssh" "$@"; }
disconnect() { shared_ssh -O exit "$1" 2>/dev/null || true; }

# for_hosts FUNCTION HOST...: runs FUNCTION for all HOSTs at once.
for_hosts() {
  local host pid pids=() failed=
  for host in "${@:2}"; do
    "$1" "$host" </dev/null &
    pids+=($!)
  done
  for pid in "${pids[@]}"; do wait "$pid" || failed=yes; done
  [[ -z $failed ]] || fail "$1 failed on one of: ${*:2}"
}

# retry SECONDS WHAT CMD...: wait_for with longer pauses, for commands that cost more CPU than a request does.
retry() { wait_for "$1" "$2" succeeds_or_pauses "${@:3}"; }
succeeds_or_pauses() { "$@" || { sleep 0.3 && false; }; }

# A marker file records that a case has used a host, so that the next one resets it.
mark_used() { touch "$LAB_DIR/$1.used"; }
used_hosts() { find "$LAB_DIR" -maxdepth 1 -name '*.used' -printf '%f\n' | sed 's/\.used$//' | sort; }

power_off() {
  disconnect "$1"
  touch "$LAB_DIR/$1.off"
  "$TESTS/lab/power" "$1" off
}

reset_host() {
  if [[ -e $LAB_DIR/$1.off ]]; then
    "$TESTS/lab/power" "$1" on
    retry 30 "$1 has booted" at "$1" true
    rm "$LAB_DIR/$1.off"
  fi
  "${RUNTIME}_reset" "$1"
  at "$1" "set -e
    for path in $DATA /srv/disk; do ! mountpoint -q \$path || umount -l \$path; done
    rm -rf /srv/disk /var/lib/etcd* /usr/local/lib/quorate /run/quorate /var/tmp/quorate*"
  rm "$LAB_DIR/$1.used"
}

# shellcheck disable=SC2046 # a list of host names
reset_hosts() { for_hosts reset_host $(used_hosts); }

# prepare_host HOST: gives it what an administrator would before a member is installed there.
prepare_host() {
  mark_used "$1"
  at "$1" "mkdir -p $DISK && mount -t tmpfs -o size=$DISK_SIZE,mode=755 disk $DISK"
  "${RUNTIME}_prepare" "$1"
}

request() { "${IN_NET[@]}" curl -fsS --http1.1 -m 10 "${CURL_TLS[@]}" "$@"; }
# ctl HOST ARG...: runs etcdctl against one member.
ctl() { "${IN_NET[@]}" "$FIXTURE/etcdctl" --endpoints "$(client_url "$1")" "${CURL_TLS[@]}" "${CTL_LOGIN[@]}" "${@:2}"; }

# member_list HOST: prints ID, peer URL, role and name. The peer port responds without quorum and without a login.
member_list() {
  # jq would round the IDs.
  request "$(peer_url "$1")/members" | sed -E 's/"id":([0-9]+)/"id":"\1"/g' |
    jq -r 'sort_by(.peerURLs)[] | "\(.id) \(.peerURLs | join(",")) \(if .isLearner then "learner" else "voter" end) \(.name // "")"'
}
is_listed() { [[ $(member_list "$INTACT") == *" $(peer_url "$1") "* ]]; }
has_no_leader() { request "$(client_url "$1")/metrics" | grep -x 'etcd_server_has_leader 0'; }

# install_cluster: resets the hosts, and installs $VERSION on MEMBERS in $LAYOUT, without quorate.
# shellcheck disable=SC2034 # for the layouts
install_cluster() {
  RUNTIME=$(runtime_of "$LAYOUT")
  FIXTURE=$("$TESTS/fixtures/get" "$VERSION")
  reset_hosts
  INSTALLED_AT=$EPOCHREALTIME
  "layout_${LAYOUT//-/_}"
  for_hosts prepare_host "${MEMBERS[@]}"
  "${RUNTIME}_install"
  wait_for 20 "the cluster version is ${VERSION%.*}" lab_cluster_version_is "${VERSION%.*}"
}
