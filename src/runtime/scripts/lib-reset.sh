# Shortens the stop of a member. etcd waits 7 s for open watches, which never end, and then 1 s for idle connections of its peers.
#
# Only connections that the member has accepted are reset, and only once it no longer serves them. That needs `ss`, root, and a kernel
# that can destroy sockets. Without them, the stop takes etcd's own time.

# Call this just before the member gets its signal. The work goes on in the background until the member or this script exits.
reset_during_stop() { # PID
    [ "${1:-0}" != 0 ] && has_database_open "$1" || return 0
    (begin_resets "$1") </dev/null >/dev/null 2>&1
}

begin_resets() { # PID
    pid=$1 has_own_network=yes
    [ "$(readlink "/proc/$pid/ns/net")" != "$(readlink /proc/self/ns/net)" ] || has_own_network=no
    addresses=$(in_network ss -Htlnp | awk -v owner=",pid=$pid," 'index($0, owner) { print $4 }')
    [ -z "$addresses" ] || reset_until_exit &
}

reset_until_exit() {
    read_process "$pid" || return
    first_started=$started closed_ports=' ' polls=0
    while kill -0 $$ && read_process "$pid" && [ "$started" = "$first_started" ]; do
        if has_database_open "$pid"; then reset_closed_ports; else reset_accepted "$addresses"; fi
        # A kubelet may take many seconds to send the signal.
        polls=$((polls + 1))
        if [ "$polls" -lt 40 ]; then short_sleep 03; else short_sleep 1; fi
    done
}

# Requests get half a second to finish after etcd has closed their listener. It closes one after another, so $closed_ports has
# ADDRESS=TIME for each.
reset_closed_ports() {
    listening=$(in_network ss -Htln) || return
    now
    drained=
    for address in $addresses; do
        case $listening in *" $address "*) continue ;; esac
        case $closed_ports in *" $address="*) ;; *) closed_ports="$closed_ports$address=$now " ;; esac
        closed_at=${closed_ports#*" $address="}
        [ "$((now - ${closed_at%% *}))" -lt 50 ] || drained="$drained $address"
    done
    reset_accepted "$drained"
}

reset_accepted() { # ADDRESSES
    for address in $1; do
        # With other columns, a filter might match every socket of the host.
        case ${address##*:} in '' | *[!0-9]*) continue ;; esac
        case ${address%:*} in
            '*' | 0.0.0.0 | '[::]' | ::) filter="sport = :${address##*:}" ;;
            *) filter="src $address" ;;
        esac
        in_network ss -K -Htn state established "$filter"
    done
}

has_database_open() { # PID
    case $(ls -l -- "/proc/$1/fd" 2>/dev/null) in *"/member/snap/db$nl"* | */member/snap/db) ;; *) return 1 ;; esac
}

# A container may have a network of its own.
in_network() {
    if [ "$has_own_network" = no ]; then "$@"; else nsenter -t "$pid" -n "$@"; fi
}
