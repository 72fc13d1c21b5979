# Stops a static pod by moving its manifest out of the folder. Arguments: MANIFEST DATA SECONDS WAL SPACE-CHECK.
main() {
    open_pod "$1" "$2"
    max=$(($3 * 100)) wal=$4 space_check=$5
    now
    start_time=$now
    if find_container_process "$data"; then
        [ -f "$definition" ] || refuse missing "the member is running, but $manifest does not exist"
        require_kubelet
        check_disk_space "$data" "$wal" "$space_check"
        emit was active
        reset_during_stop "$pid"
        park_manifest
    else
        emit was inactive
        # The kubelet may be about to start it again.
        if [ -e "$manifest" ] || [ -L "$manifest" ]; then
            park_manifest
            ! is_kubelet_running || await_pod_removed
            find_container_process "$data"
        fi
    fi
    if [ -n "$pid" ] && ! await_exit "$max"; then
        unpark_manifest
        emit took "$((now - start_time))"
        report_alive "$pid"
        finish ok
    fi
    now
    emit took "$((now - start_time))"
    finish ok
}
