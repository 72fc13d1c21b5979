# Helpers for a member that runs in a container.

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
}
