# shellcheck shell=bash
# Shared helpers for the lab scripts, to be sourced: paths, and running commands in a lab. A lab is one directory,
# LAB_DIR.

lab_dir=${LAB_DIR:?set LAB_DIR to the lab directory}
mkdir -p "$lab_dir"
lab_dir=$(cd "$lab_dir" && pwd -P)
# Unique for each directory, and short because interface names are limited to 15 characters.
lab_id=q$(printf '%s' "$lab_dir" | sha256sum | cut -c1-6)
# shellcheck disable=SC2034 # used by the scripts that source this
lab_cache=${QUORATE_LAB_CACHE:-${XDG_CACHE_HOME:-${HOME:?HOME is not set}/.cache}/quorate-lab}

lab_log() { echo "lab: $*" >&2; }
lab_die() {
  lab_log "$*"
  exit 1
}

lab_needs_root() {
  [[ $(id -u) == 0 ]] || lab_die "needs root to boot machines with systemd-nspawn"
}

# Installs missing packages. If several labs start at once, the first one installs them for all.
lab_needs_tools() {
  [[ -n $(lab_missing_packages) ]] || return 0
  (
    flock -w "$lab_install_seconds" 9 || lab_die "timed out after $lab_install_seconds s waiting for another lab to install packages"
    mapfile -t missing < <(lab_missing_packages)
    [[ ${#missing[@]} -gt 0 ]] || exit 0
    lab_log "installing ${missing[*]}"
    apt-get -qq update
    DEBIAN_FRONTEND=noninteractive apt-get -qq -o "DPkg::Lock::Timeout=$lab_install_seconds" \
      install -y --no-install-recommends "${missing[@]}" >/dev/null
  ) 9>/run/lock/quorate-lab-packages
}
lab_install_seconds=300
lab_missing_packages() {
  local pair
  for pair in mmdebstrap=mmdebstrap systemd-nspawn=systemd-container ssh=openssh-client \
    ip=iproute2 nft=nftables curl=curl openssl=openssl; do
    command -v "${pair%=*}" >/dev/null || echo "${pair#*=}"
  done
  [[ -f /usr/share/keyrings/debian-archive-keyring.gpg ]] || echo debian-archive-keyring
}

# Prints the lab's host names, one per line.
lab_hosts() { cut -d' ' -f1 "$lab_dir/hosts"; }

# Prints a host's address. All labs use the same addresses, because each has its own network namespace.
lab_address() {
  awk -v h="$1" '$1 == h { print $2; found = 1 } END { exit !found }' "$lab_dir/hosts" ||
    lab_die "no host $1 in $lab_dir"
}

lab_machine() { echo "$lab_id$1"; }
lab_veth() { echo "vb-$lab_id$1"; }

# Runs a command in the lab's network. Avoids `ip netns exec`, which mounts another /sys and so stops nspawn from
# detecting the cgroup layout.
lab_net() { nsenter --net="/run/netns/$lab_id" -- "$@"; }

lab_ssh() {
  local host=$1
  shift
  lab_net ssh -F "$lab_dir/ssh_config" -o BatchMode=yes "$host" -- "$@"
}

# lab_wait SECONDS WHAT CMD...: polls CMD until it succeeds, and exits on timeout.
lab_wait() {
  local seconds=$1 what=$2 deadline
  shift 2
  deadline=$((SECONDS + seconds))
  until "$@" >/dev/null 2>&1; do
    ((SECONDS < deadline)) || lab_die "timed out after $seconds s waiting for: $what"
    sleep 0.05
  done
}

# Prints the calling process's cgroup directory in each hierarchy, one per line.
lab_cgroup_parents() {
  awk '$0 ~ / - cgroup2? / {
         mount = $5; split($0, half, " - "); split(half[2], f, " ")
         print f[1], mount, f[3] }' /proc/self/mountinfo |
    while read -r kind mount options; do
      local path=
      if [[ $kind == cgroup2 ]]; then
        path=$(sed -n 's/^0:://p' /proc/self/cgroup)
      else
        path=$(awk -F: -v o=",$options," '$2 != "" && index(o, "," $2 ",") { print $3; exit }' /proc/self/cgroup)
      fi
      [[ -n $path && -d $mount$path ]] && echo "$mount${path%/}"
    done
}

# lab_cgroup_enter NAME: moves the calling process into its own subtree of the lab's cgroup. Containers that shared one
# would manage each other's services.
lab_cgroup_enter() {
  local parent dir
  lab_cgroup_parents | while read -r parent; do
    dir=$parent/quorate-$lab_id
    mkdir -p "$dir/$1"
    # A v1 cpuset accepts no process until it has CPUs and memory nodes.
    if [[ -f $dir/cpuset.cpus && ! -s $dir/$1/cpuset.cpus ]]; then
      local level
      for level in "$dir" "$dir/$1"; do
        cat "$parent/cpuset.cpus" >"$level/cpuset.cpus"
        cat "$parent/cpuset.mems" >"$level/cpuset.mems"
      done
    fi
    echo "$$" >"$dir/$1/cgroup.procs"
  done
}

# Prints every process in the cgroups of the lab, or of one host.
lab_processes() {
  find /sys/fs/cgroup -type d -path "*/quorate-$lab_id${1:+/$1}" 2>/dev/null |
    while read -r dir; do find "$dir" -name cgroup.procs -exec cat {} + 2>/dev/null; done | sort -un
}

# lab_relay NAME TAP TAP MILLISECONDS: creates two interfaces, and passes frames between them with that delay each way. It works in
# user space, because a kernel may lack netem.
lab_relay() {
  local name=$1 first=$2 second=$3 milliseconds=$4 tap
  if ! type vde_switch wirefilter >/dev/null 2>&1; then
    apt-get -qq update
    DEBIAN_FRONTEND=noninteractive apt-get -qq -o "DPkg::Lock::Timeout=$lab_install_seconds" \
      install -y --no-install-recommends vde-switch vde-wirefilter >/dev/null
  fi
  for tap in "$first" "$second"; do lab_net ip tuntap add "$tap" mode tap; done
  # Shutting the lab down ends the processes in its cgroup.
  lab_cgroup_enter "$name"
  lab_net vde_switch --daemon --hub --tap "$first" --sock "$lab_dir/$name.vde" </dev/null >"$lab_dir/$name.log" 2>&1
  # shellcheck disable=SC2016 # the inner shell expands these
  lab_net setsid -f sh -c 'sleep infinity | wirefilter -v "$1" -d "$2"' - "$lab_dir/$name.vde:tap://$second" "$milliseconds" \
    </dev/null >>"$lab_dir/$name.log" 2>&1
}
