# Listens on a new member's peer port for a short time, so that other hosts can try it. Arguments: start ETCD ADDRESS
# PORT SECONDS, or stop PID.
#
# The listener is etcd's TCP gateway, because etcd is the one program that the host is known to have. Its endpoint has
# port 0, so it forwards nothing.
nowhere=--endpoints=127.0.0.1:0

main() {
    case $1 in
        start) start_listener "$2" "$3" "$4" "$5" ;;
        stop) stop_listener "$2" ;;
    esac
    finish ok
}

# Reports no pid if it cannot listen, as behind NAT.
start_listener() { # ETCD ADDRESS PORT SECONDS
    command -v timeout >/dev/null 2>&1 && command -v bash >/dev/null 2>&1 || return 0
    case $2 in *:*) listen="[$2]:$3" ;; *) listen=$2:$3 ;; esac
    open_program "$1" || return 0
    become "$program_account" timeout "$4" "$program" gateway start "$nowhere" "--listen-addr=$listen" >/dev/null 2>&1 &
    pid=$!
    while read_process "$pid"; do
        # shellcheck disable=SC2016 # bash expands these
        if timeout 2 bash -c 'exec 3<>"/dev/tcp/$1/$2"' probe "$2" "$3" 2>/dev/null; then
            emit pid "$pid"
            return 0
        fi
        sleep 0.02 2>/dev/null || sleep 1
    done
}

# The signal goes to the process group of timeout, because that of uutils 0.0.30 does not pass it on. BusyBox's has no group.
stop_listener() { # PID
    tr '\0' '\n' 2>/dev/null <"/proc/$1/cmdline" | grep -qxF -e "$nowhere" || return 0
    kill -s TERM -- "-$1" 2>/dev/null || kill "$1"
    while read_process "$1"; do sleep 0.01 2>/dev/null || sleep 1; done
}
