# Has the engine stop the container, unless its unit already has. Further arguments: SECONDS WAL SPACE-CHECK.
main() {
    seconds=$1 was=inactive
    if find_container_process "$data"; then
        was=active
        check_disk_space "$data" "$2" "$3"
    fi
    emit was "$was"
    now
    start_time=$now output=''
    # Between two restarts a container has no process, but would come back.
    if find_container && inspect_container && [ "$container_status" != exited ]; then
        # The engine sends SIGKILL after its own timeout, so that is a day.
        output=$(with_timeout "$seconds" "$engine" stop -t 86400 -- "$container" 2>&1)
        case $? in 0 | 124 | 143) output='' ;; esac
    fi
    while find_container_process "$data"; do
        [ -z "$output" ] || refuse failed "$engine stop: $output"
        now
        if [ "$((now - start_time))" -ge "$((seconds * 100))" ]; then
            emit took "$((now - start_time))"
            report_alive "$pid"
            finish ok
        fi
        short_sleep 1
    done
    now
    emit took "$((now - start_time))"
    if [ -z "$unit" ] && [ -n "$container" ] && inspect_container; then report_container_exit; fi
    finish ok
}
