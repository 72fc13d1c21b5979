# Reports the processes besides etcd that have a member's data open, or work in its directory. Arguments: DATA-DIR WAL-DIR.
# check-scripts: the paths are only compared with those of open files
main() {
    data=$(readlink -f -- "$1") || finish ok
    wal=$(readlink -f -- "$2") || finish ok
    first=$(data_users)
    [ -n "$first" ] || finish ok
    # A check of the cluster reads these files too, but only for a moment.
    sleep 1
    for pid in $(data_users); do
        case $nl$first$nl in *"$nl$pid$nl"*) ! name_process "$pid" || emit user "$process" ;; esac
    done
    finish ok
}

data_users() {
    open_paths | DATA=$data WAL=$wal awk '
        function is_in(folder) { return index(path "/", folder "/") == 1 }
        { path = substr($0, length($1) + 2); split($1, part, "/") }
        is_in(ENVIRON["DATA"] "/member") || is_in(ENVIRON["WAL"]) || (part[4] == "cwd" && is_in(ENVIRON["DATA"])) {
            print part[3]
        }' | sort -u | while read -r pid; do
        belongs_to_etcd "$pid" || echo "$pid"
    done
}

# A unit with the data directory as its working directory gives that to its wrapper script and its loggers too.
belongs_to_etcd() { # PID
    ! is_etcd "$1" || return 0
    own_group=$(grep -s '[.]service$' "/proc/$1/cgroup") || return 1
    set +f
    # shellcheck disable=SC2013 # these paths have no spaces
    for status in $(grep -ls '^etcd' /proc/[0-9]*/comm); do
        other=${status%/comm}
        if is_etcd "${other#/proc/}" && [ "$(grep -s '[.]service$' "$other/cgroup")" = "$own_group" ]; then
            set -f
            return 0
        fi
    done
    set -f
    return 1
}

is_etcd() { # PID
    case $(cat "/proc/$1/comm" 2>/dev/null) in etcdctl* | etcdutl* | etcd-dump*) return 1 ;; etcd*) return 0 ;; esac
    return 1
}
