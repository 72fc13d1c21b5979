# Tries the connections from this host to the peer ports of the other members.

# Reports whether a TCP connection can be made. Nothing is sent. Two seconds leave time for one lost packet to be sent again.
report_dial() { # HOST PORT
    peer_host=$1 peer_port=$2 outcome=no-tool
    set --
    [ -z "$network_of" ] || set -- nsenter -t "$network_of" -n
    if [ -n "$network_of" ] && ! "$@" true 2>/dev/null; then
        :
    elif command -v bash >/dev/null 2>&1 && command -v timeout >/dev/null 2>&1; then
        # shellcheck disable=SC2016 # the inner shell expands these
        error=$("$@" timeout 2 bash -c 'exec 3<>"/dev/tcp/$0/$1"' "$peer_host" "$peer_port" 2>&1)
        case $?:$error in
            0:*) outcome=reached ;;
            124:* | 143:*) outcome=timed-out ;;
            *'Connection refused'*) outcome=refused ;;
            *'not known'* | *'name resolution'* | *'No address'* | *'does not resolve'*) outcome=unresolved ;;
            # This bash was built without network redirections, or the account may not connect.
            *'No such file'* | *'Permission denied'*) ;;
            *) outcome=unreachable ;;
        esac
    fi
    if [ "$outcome" = no-tool ] && command -v curl >/dev/null 2>&1; then
        case $peer_host in *:*) url="http://[$peer_host]:$peer_port" ;; *) url=http://$peer_host:$peer_port ;; esac
        seconds=$("$@" curl -q -g -s --noproxy '*' -m 2 -o /dev/null -w '%{time_connect}' "$url/version" 2>/dev/null)
        case $?:$seconds in
            *:*[1-9]*) outcome=reached ;;
            28:*) outcome=timed-out ;;
            7:*) outcome=refused ;;
            6:*) outcome=unresolved ;;
        esac
    fi
    emit dialed "$outcome" "$peer_host" "$peer_port"
}

# Starts all dials at once. The caller waits for them.
start_dials() {
    [ "$mode" = look ] || [ -n "$reported_pids" ] || return 0
    for item in $dials; do
        report_dial "${item% *}" "${item##* }" &
    done
}
