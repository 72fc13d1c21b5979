# Has the engine stop the container, unless its unit already has. Further arguments: SECONDS WAL SPACE-CHECK.
main() {
    seconds=$1 was=inactive
    if find_container_process "$data"; then
        was=active
        check_disk_space "$data" "$2" "$3"
        reset_during_stop "$pid"
    fi
    emit was "$was"
    now
    start_time=$now
    if find_container; then stop_by_engine; fi
    while find_container_process "$data"; do
        if has_timed_out; then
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

has_timed_out() {
    now
    [ "$((now - start_time))" -ge "$((seconds * 100))" ]
}

# Between two restarts a container has no process, but would come back. An older podman ignores a stop at that moment, and still
# reports success, so the stop is repeated until the container stays down.
stop_by_engine() {
    output=
    while may_run; do
        find_container_process "$data"
        if has_timed_out; then
            [ -n "$pid" ] || refuse failed "the container $container keeps restarting after $engine stop${output:+: $output}"
            return
        fi
        [ -z "$output" ] || [ -z "$pid" ] || [ "$pid" != "$signaled" ] || refuse failed "$engine stop: $output"
        signaled=$pid
        # The engine sends SIGKILL after its own timeout, so that is a day.
        output=$(with_timeout "$((seconds - (now - start_time) / 100))" "$engine" stop -t 86400 -- "$container" 2>&1)
        case $? in 0 | 124 | 143) output='' ;; esac
    done
}

# podman calls a container "stopped" until it has applied the restart policy.
may_run() {
    inspect_container || return
    case $container_status in exited | created | configured | dead | removing) return 1 ;; esac
}
