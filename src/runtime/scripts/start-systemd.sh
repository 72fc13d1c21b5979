# Starts a unit and watches it for a bounded time: UNIT SECONDS LINES. A unit of Type=notify is ready when systemctl returns.
main() {
    unit=$1 seconds=$2 lines=$3
    find_log_file "$unit"
    log_began=$log_size
    now
    began=$now
    start_unit
    # Earlier starts count towards the start limit. That it refused this one systemd does not tell: the result stays that of
    # the death before. But then nothing was started since.
    if [ "$prop_active" = failed ] && [ "$((${prop_began:-0} / 10000))" -lt "$began" ]; then
        systemctl reset-failed -- "$unit" >/dev/null 2>&1
        start_unit
    fi
    tell_unit
    tell type "$prop_type"
    case $prop_active:$prop_sub in
        active:*) ready=yes ;;
        activating:auto-restart*) ready= ;;
        activating:* | reloading:*) ready=no ;;
        *) ready= ;;
    esac
    # After the first death, Restart=always makes it look alive again and again.
    if [ "$ready" = no ] && [ "${prop_restarts:-0}" != 0 ]; then
        ready=
    fi
    if [ -n "$ready" ] && [ "${prop_main:-0}" != 0 ] && look_at "$prop_main"; then
        tell ready "$ready"
        tell pid "$prop_main"
        tell started "$started"
        look_at_exe "$prop_main"
        tell exe "$exe"
        tell replaced "$replaced"
        start_along "$unit"
        done_with ok
    fi
    # Its start still waits, for the end of a stop or for ExecStartPre: theirs can wait behind it.
    case $prop_active:$prop_sub:${prop_restarts:-0} in
        deactivating:*:0 | activating:start*:0) start_along "$unit" ;;
    esac
    tell died "${prop_exec:-0}"
    printf '%s\n' "$said" | head -n 3 | tell_lines said
    sync_journal
    # Not a line of the process before: that would hide why this one died.
    now
    lasted=$((now - began))
    at=$(date +%s.%N)
    case $at in
        *[!0-9.]*) since=$((${at%%[!0-9]*} - lasted / 100 - 1)) ;;
        *) since=$(awk -v at="$at" -v lasted="$lasted" 'BEGIN { printf "%.3f", at - (lasted + 1) / 100 }') ;;
    esac
    # Not by -n: with --since some versions of journalctl then show the oldest lines.
    journalctl ${prop_namespace:+"--namespace=$prop_namespace"} -q --no-pager -o cat -u "${prop_id:-$unit}" --since "@$since" 2>/dev/null | newest_lines "$lines" | tell_lines log
    tell_log_file "$log_began" "$lines"
    done_with ok
}

start_unit() {
    said=$(bounded "$seconds" systemctl start -- "$unit" 2>&1)
    code=$?
    unit_props "$unit"
    # NRestarts came with systemd 235. Without it, a unit that is starting although its start job has failed must have been restarted.
    # 124 and 143 are exit codes of timeout: the job is still running.
    case $prop_restarts:$code:$prop_active in
        :0:* | :124:* | :143:*) ;;
        :*:activating) prop_restarts=1 ;;
    esac
}

# Stopped with it, they would stay down.
start_along() { # UNIT
    along=$(cat "$(along_file "$1")" 2>/dev/null)
    [ -n "$along" ] || return 0
    IFS=$nl
    # shellcheck disable=SC2086 # a list of lines, split on purpose
    systemctl start --no-block -- $along >/dev/null 2>&1
    rm -f -- "$(along_file "$1")"
    unset IFS
}
main "$@" </dev/null
