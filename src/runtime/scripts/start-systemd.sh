# Starts a unit and watches it for a limited time. A Type=notify unit is ready when systemctl returns. Arguments: UNIT
# SECONDS LINES [joining [WAL]].
#
# With WAL, the unit is enabled and loses its options to join as soon as that directory has a log.
main() {
    unit=$1 seconds=$2 lines=$3
    # A reboot removes the drop-in. Without it, a member that has no data would found a cluster.
    [ -z "${4-}" ] || [ -e "$(joining_drop_in "$unit")" ] || refuse failed "the options for $unit to join are gone, so it was not started"
    find_log_file "$unit"
    log_offset=$log_size
    now
    start_time=$now
    if [ -n "${5-}" ]; then end_joining_early "$unit" "$5" >/dev/null 2>&1 & fi
    start_unit
    [ -z "${5-}" ] || wait "$!" || refuse failed "removing the options to join from $unit, or reloading systemd, failed"
    # Earlier starts count toward the start limit. systemd does not report that the limit blocked this start, because
    # the result stays that of the previous failure. Detect it by the fact that no process has started since.
    if [ "$prop_active" = failed ] && [ "$((${prop_started:-0} / 10000))" -lt "$start_time" ]; then
        systemctl reset-failed -- "$unit" >/dev/null 2>&1
        start_unit
    fi
    report_unit
    emit type "$prop_type"
    case $prop_active:$prop_sub in
        active:*) ready=yes ;;
        activating:auto-restart*) ready= ;;
        activating:* | reloading:*) ready=no ;;
        *) ready= ;;
    esac
    # After the first crash, Restart=always keeps making the unit look alive.
    if [ "$ready" = no ] && [ "${prop_restarts:-0}" != 0 ]; then
        ready=
    fi
    if [ -n "$ready" ] && [ "${prop_main:-0}" != 0 ] && read_process "$prop_main"; then
        emit ready "$ready"
        emit pid "$prop_main"
        emit started "$started"
        read_exe "$prop_main"
        emit exe "$exe"
        emit replaced "$replaced"
        start_dependents "$unit"
        finish ok
    fi
    # The start job is still waiting for a stop to finish or for ExecStartPre. The dependents can queue behind it.
    case $prop_active:$prop_sub:${prop_restarts:-0} in
        deactivating:*:0 | activating:start*:0) start_dependents "$unit" ;;
    esac
    emit died "${prop_exec:-0}"
    printf '%s\n' "$output" | head -n 3 | emit_lines said
    sync_journal
    # Exclude lines from the previous process, which would hide why this one died.
    now
    elapsed=$((now - start_time))
    at=$(date +%s.%N)
    case $at in
        *[!0-9.]*) since=$((${at%%[!0-9]*} - elapsed / 100 - 1)) ;;
        *) since=$(awk -v at="$at" -v lasted="$elapsed" 'BEGIN { printf "%.3f", at - (lasted + 1) / 100 }') ;;
    esac
    # Do not use -n, because with --since some versions of journalctl then show the oldest lines.
    journalctl ${prop_namespace:+"--namespace=$prop_namespace"} -q --no-pager -o cat -u "${prop_id:-$unit}" --since "@$since" 2>/dev/null | newest_lines "$lines" | emit_lines log
    report_log_file "$log_offset" "$lines"
    finish ok
}

# A member with a WAL ignores the options to join. A reload is slow, so it runs while the member catches up.
end_joining_early() { # UNIT WAL
    set +f
    for _ in 1 2 3 4 5 6 7 8 9 10; do
        short_sleep 1
        for file in "$2"/*.wal; do
            [ -f "$file" ] || continue
            systemctl enable --no-reload -- "$1" || return 0
            remove_joining_drop_in "$1"
            return
        done
    done
}

start_unit() {
    output=$(with_timeout "$seconds" systemctl start -- "$unit" 2>&1)
    code=$?
    unit_props "$unit"
    # NRestarts needs systemd 235. Without it, a unit that is starting although its start job failed must have been
    # restarted. Exit codes 124 and 143 come from timeout, and mean that the job is still running.
    case $prop_restarts:$code:$prop_active in
        :0:* | :124:* | :143:*) ;;
        :*:activating) prop_restarts=1 ;;
    esac
}
main "$@" </dev/null
