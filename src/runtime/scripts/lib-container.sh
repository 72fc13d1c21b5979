# Finds a member that runs in a container, without asking its engine.

# Prints the etcd processes that have their own root directory.
container_pids() {
    set +f
    set -- /proc/[0-9]*/comm
    set -f
    # shellcheck disable=SC2013 # the names have no spaces
    for comm in $(grep -lsE '^etcd([-_.][v0-9].*)?$' "$@"); do
        comm=${comm%/comm}
        # shellcheck disable=SC3013 # every supported shell has -ef
        [ ! -d "$comm/root" ] || [ "$comm/root" -ef / ] || printf '%s\n' "${comm#/proc/}"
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

# Sets $pid and $started for the member whose data is in DATA on the host.
find_container_process() { # DATA
    for pid in $(container_pids); do
        if has_data_dir "$pid" "$1" && read_process "$pid"; then return 0; fi
    done
    pid=
    return 1
}

# Reports a process. FILE, which names its image, stands for its binary.
report_container_process() { # PID WANT-DIGEST FILE
    emit pid "$1"
    emit started "$started"
    emit exe "$3"
    emit replaced no
    if [ "$2" = yes ]; then
        digest "/proc/$1/exe"
        emit digest "$digest"
    fi
    now
    emit uptime "$((now - started))"
}
