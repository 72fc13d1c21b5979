# Finds a member that runs in a container, without asking its engine. The runtime's scripts use this too.

# Succeeds for the etcd that Bitnami's start script runs for a moment, before the real one.
is_temporary() { # PID
    parent=
    while IFS=': 	' read -r field parent && [ "$field" != PPid ]; do :; done 2>/dev/null <"/proc/$1/status"
    grep -aqsF /opt/bitnami/scripts/etcd/setup.sh "/proc/$parent/cmdline"
}

# Any account can give a process of its own a root directory, and call it etcd.
is_of_a_login() { # PID
    is_privileged && grep -qs '/user[.]slice/user-[1-9]' "/proc/$1/cgroup"
}

# Prints the etcd processes that have their own root directory.
container_pids() {
    set +f
    set -- /proc/[0-9]*/comm
    set -f
    # shellcheck disable=SC2013 # the names have no spaces
    for comm in $(grep -lsE '^etcd([-_.][v0-9].*)?$' "$@"); do
        comm=${comm%/comm}
        # shellcheck disable=SC3013 # every supported shell has -ef
        [ ! -d "$comm/root" ] || [ "$comm/root" -ef / ] || is_temporary "${comm#/proc/}" || is_of_a_login "${comm#/proc/}" ||
            printf '%s\n' "${comm#/proc/}"
    done
}

# Succeeds if the data directory of a process is the host's DATA. If only its config file names the directory, a mount that contains
# DATA is enough.
# shellcheck disable=SC3013
has_data_dir() { # PID DATA
    inner=$(cat "/proc/$1/environ" "/proc/$1/cmdline" 2>/dev/null | tr '\0' '\n' | awk '
        follows { dir = $0 }
        { follows = /^--?data-dir$/ }
        sub(/^(--?data-dir|ETCD_DATA_DIR)=/, "") { dir = $0 }
        END { print dir }')
    case $inner in
        /*) [ "/proc/$1/root$inner" -ef "$2" ]; return ;;
        ?*) [ "/proc/$1/cwd/$inner" -ef "$2" ]; return ;;
    esac
    while read -r _ _ _ _ mounted _; do
        above=$2
        while [ -n "$above" ]; do
            [ ! "/proc/$1/root$mounted" -ef "$above" ] || return 0
            above=${above%/*}
        done
    done 2>/dev/null <"/proc/$1/mountinfo"
    return 1
}
