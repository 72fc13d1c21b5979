# Resets the client connections of a member that is being stopped. Arguments: PID PORT...
#
# Only sockets that this process has accepted on these ports are reset. It needs `ss`, root, and a kernel that can destroy sockets.
main() {
    pid=$1
    shift
    command -v ss >/dev/null 2>&1 || refuse missing "ss is not installed"
    for port in "$@"; do
        # The columns are the two queues, the local address, the peer's, and the processes.
        addresses=$(in_network ss -Htnp state established "sport = :$port" |
            awk -v owner=",pid=$pid," 'index($0, owner) && !seen[$3]++ { print $3 }')
        for address in $addresses; do
            # With other columns, the filter might match every socket of the host.
            case $address in
                ?*:"$port") in_network ss -K -Htn state established "src $address" >/dev/null 2>&1 ;;
            esac
        done
    done
    finish ok
}

# A container may have a network of its own.
in_network() {
    if [ "$(readlink "/proc/$pid/ns/net")" = "$(readlink /proc/self/ns/net)" ]; then
        "$@"
    else
        nsenter -t "$pid" -n "$@"
    fi
}
