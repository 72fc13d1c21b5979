# Starts a unit and watches it for a limited time. A Type=notify unit is ready when systemctl returns. Arguments: UNIT
# SECONDS LINES [WORDS UNTIL DATA WAL].
#
# WORDS are more arguments for this start, in a drop-in that also turns off restarts. UNTIL says how long the drop-in stays:
#
#   started   until this script ends
#   joined    until the directory WAL has a log, when the unit is also enabled. DATA is created if it is missing
#   ended     until end-joining.sh
main() {
    unit=$1 seconds=$2 lines=$3 until=${5-}
    commit_to_start
    [ -n "$until" ] || enable_if_first_start "$unit"
    if [ -n "$until" ]; then
        # A lost connection must not leave the drop-in behind.
        trap '' HUP INT PIPE TERM
        unit_props "$unit"
        once_command "$unit" "$4"
        [ "$until" != joined ] || make_data_dir "$6" "$7"
        write_drop_in
    elif has_joining_drop_in "$unit"; then
        unit_props "$unit"
        remove_stale_drop_in "$unit"
    fi
    find_log_file "$unit"
    log_offset=$log_size
    leave_restart_loop "$unit"
    now
    start_time=$now
    if [ "$until" = joined ]; then end_joining_early "$unit" "$7" >/dev/null 2>&1 & fi
    start_unit
    # Earlier starts count toward the start limit. systemd does not report that the limit blocked this start, because
    # the result stays that of the previous failure. Detect it by the fact that no process has started since.
    if [ "$prop_active" = failed ] && [ "$((${prop_started:-0} / 10000))" -lt "$start_time" ]; then
        systemctl reset-failed -- "$unit" >/dev/null 2>&1
        start_unit
    fi
    case $until in
        started) problem=$(remove_joining_drop_in "$unit" 2>&1) || refuse_failed "removing $drop_in" "$problem" ;;
        joined) wait && end_joining_if_logged "$unit" "$7" >/dev/null 2>&1 ;;
    esac
    report_unit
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
        emit pid "$prop_main"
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

write_drop_in() {
    drop_in=$(joining_drop_in "$unit")
    output=$({ make_dir "${drop_in%/*}" 700 && write_file "$drop_in.own" 600 print_own_command &&
        write_file "$drop_in" 600 printf '[Service]\nRestart=no\nExecStart=\nExecStart=%s\n' "$command" && systemctl daemon-reload; } 2>&1) || {
        remove_joining_drop_in "$unit" >/dev/null 2>&1
        refuse_failed "writing $drop_in" "$output"
    }
}

print_own_command() {
    systemctl show --no-pager -p ExecStart -p Restart -- "$unit" && print_line "$own_start"
}

# An account other than root usually cannot create its data directory, or write to a new disk that is mounted there.
make_data_dir() { # DATA WAL
    find_account "$unit"
    make_wal_parent "$account" "$1" "$2"
    [ -n "$account" ] && [ ! -d "$1/member" ] && ! is_writable_by "$account" "$1" || return 0
    must_resolve "$1"
    real=$resolved_path
    must "creating $1" make_dir "$real" 700
    must "giving $1 to $account" give_to "$account" "$real"
    ! command -v restorecon >/dev/null 2>&1 || restorecon -- "$real" >/dev/null 2>&1
}

# A member with a WAL ignores the options to join. A reload is slow, so it runs while the member catches up.
end_joining_early() { # UNIT WAL
    for _ in 1 2 3 4 5 6 7 8 9 10; do
        short_sleep 1
        ! end_joining_if_logged "$@" || return 0
    done
}

end_joining_if_logged() ( # UNIT WAL
    has_joining_drop_in "$1" || return 0
    set +f
    for file in "$2"/*.wal; do
        [ -f "$file" ] && systemctl enable --no-reload -- "$1" && remove_joining_drop_in "$1"
        return
    done
)

start_unit() {
    output=$({
        systemctl "$start_verb" -- "$unit" 2>&1 &
        waiting=$!
        watch_start "$waiting" >/dev/null &
        watching=$!
        wait "$waiting"
        code=$?
        kill -9 "$watching"
        exit "$code"
    } 2>/dev/null)
    code=$?
    unit_props "$unit"
    # NRestarts needs systemd 235. Without it, a unit that is still starting before the time is up must have been restarted.
    now
    if [ "$code" != 0 ] && [ "$prop_active" = activating ] && [ "$((now - start_time))" -lt "$((seconds * 100))" ]; then
        prop_restarts=${prop_restarts:-1}
    fi
}

# Ends the wait of systemctl, but not its job, when the time is up or a process of this start has exited. systemd may keep the job
# pending through a restart loop.
watch_start() { # PID
    first=
    while now && [ "$((now - start_time))" -lt "$((seconds * 100))" ]; do
        short_sleep 5
        unit_props "$unit"
        [ "$((${prop_started:-0} / 10000))" -ge "$start_time" ] || continue
        case $prop_sub:$first in
            auto-restart*) break ;;
            *: | *:"$prop_started") first=$prop_started ;;
            *) break ;;
        esac
    done
    kill -9 "$1"
}
