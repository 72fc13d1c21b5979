# Sends SIGTERM, and never any other signal, to a member of the process runtime and waits for it to exit. Arguments: DIR
# HUNDREDTHS DATA WAL SPACE-CHECK.
main() {
    must_resolve_dir "$1"
    dir=$resolved_path
    max=$2 data=$3 wal=$4 space_check=$5
    if ! find_process "$dir"; then
        emit was inactive
        refuse_if_in_use
        finish ok
    fi
    # A member that could not be started again stays up.
    [ -z "$space_check" ] || enter_home "$dir"
    check_disk_space "$data" "$wal" "$space_check"
    emit was active
    ours=$pid
    ours_started=$started
    reset_during_stop "$ours"
    now
    start_time=$now
    output=$(kill -TERM "$ours" 2>&1) || refuse_failed "sending SIGTERM to process $ours" "$output"
    while read_process "$ours" && [ "$started" = "$ours_started" ]; do
        now
        if [ "$((now - start_time))" -ge "$max" ]; then
            emit took "$((now - start_time))"
            report_alive "$ours"
            finish ok
        fi
        # Poll quickly at first, because etcd usually exits within 20 ms and clients are waiting.
        if [ "$((now - start_time))" -lt 100 ]; then short_sleep 005; else short_sleep 05; fi
    done
    now
    emit took "$((now - start_time))"
    # The supervisor records the status just after the process exits.
    for _ in 1 2 3 4 5 6 7 8 9 10; do
        exit_pid=
        # check-scripts: it is only compared with a number
        { read -r exit_pid; } 2>/dev/null <"$dir/exit"
        [ "$exit_pid" != "$ours" ] || { report_last_exit "$dir"; break; }
        short_sleep 005
    done
    refuse_if_in_use
    finish ok
}

refuse_if_in_use() {
    [ -d "$data" ] && resolve_links "$data" || return 0
    data=$resolved_path
    if is_busy "$data" "$wal"; then
        describe_holder
        refuse busy "$holder_name still has open files under $data"
    fi
}
