# Reports why a member is not running.

# Reports how a stopped member exited, and the reason from its log. The log is read only after a failing exit status,
# because it may have lines from an earlier exit.
report_exit() {
    case $mode in
        systemd) report_unit_exit ;;
        process) report_process_exit ;;
        pod) report_pod_exit ;;
        container) if [ "$name" = - ]; then report_container_exit; else report_unit_exit; fi ;;
    esac
}

# Picks the lines of standard input that explain the last exit: a fatal error or the start of a panic, and the first
# stack frame if that is in the database library. A later start discards them. The errors that follow the member's
# removal are only its result.
report_exit_reason() { # FALLBACK; yes uses the last line if none matches
    awk -v otherwise="$1" '
        function keep() {
            sub(/,"stacktrace":".*"[}]$/, "}")
            if (++kept <= 6) message = message substr($0, 1, 2000) "\n"
        }
        /"msg":"(Running: |starting an etcd server)"| etcd Version: / { message = ""; at = 0; is_removed = 0 }
        /data-dir used by this member must be removed/ { message = ""; kept = 0; keep(); is_removed = 1 }
        is_removed { next }
        { is_of_engine = /docker: Error response from daemon|^Error: .*(OCI|runtime)/ }
        # Its reason comes last, where a message would be cut.
        is_of_engine && length($0) > 180 { $0 = substr($0, 1, 36) "..." substr($0, length($0) - 140) }
        /"level":"(fatal|panic)"|^[-0-9]+ [0-9:.]+ C \||^panic: |^fatal error: |^\[signal |no space left|failed to create new OS thread|pthread_create failed|^etcd: |flag provided/ ||
        /^invalid value |"msg":"failed to verify flags"|error verifying flags|cannot be downgraded/ || is_of_engine {
            if (!at || NR > at + 3) { message = ""; kept = 0 }
            keep()
            at = NR
            in_trace = 1
            next
        }
        at && in_trace && /^[a-z.]+[.][a-z]+\/.*[)]$/ { in_trace = 0; if (/bolt/) keep() }
        /[^ ]/ { last = $0 }
        END { printf "%s", message == "" && otherwise == "yes" ? substr(last, 1, 2000) : message }' | encode last-words
}

report_process_exit() {
    status=
    # check-scripts: only a number is taken from it
    { IFS= read -r _ && IFS= read -r _ && IFS= read -r status; } 2>/dev/null <"$dir/$name/exit"
    case $status in
        '' | *[!0-9]*) return 0 ;;
    esac
    # The member was started manually since then, so nothing recorded how that process exited.
    if [ -n "$(find "$dir/$name/log" -newer "$dir/$name/exit" 2>/dev/null)" ]; then
        emit ended unknown
        from_file "$dir/$name/log" tail -c 262144 2>/dev/null | report_exit_reason no
        return 0
    fi
    # The shell reports a signal as a status above 128.
    if [ "$status" -gt 128 ]; then
        emit ended signal "$((status - 128))"
    else
        emit ended status "$status"
        [ "$status" = 0 ] || from_file "$dir/$name/log" tail -c 262144 2>/dev/null | report_exit_reason yes
    fi
}

# systemd forgets an exit status when it restarts the unit, and a container engine or ExecStartPre can take most of a restart loop.
# Its message "Scheduled restart job" names the invocation that ended.
report_exit_before_restart() {
    start=$(timeout 2 journalctl -q --no-pager -b -n 1 -o export _PID=1 "UNIT=$unit_id" \
        MESSAGE_ID=5eb03494b6584870a536b337290809b3 2>/dev/null | sed -n 's/^INVOCATION_ID=//p')
    [ -n "$start" ] || return 0
    emit ended unknown
    timeout 2 journalctl -q --no-pager -o cat -n 3000 "_SYSTEMD_INVOCATION_ID=$start" 2>/dev/null | report_exit_reason no
}

report_unit_exit() {
    command -v systemctl >/dev/null 2>&1 || return 0
    output=$(systemctl show --no-pager -p Result -p ExecMainCode -p ExecMainStatus -p InvocationID -p ExecMainPID -p Id \
        -p ActiveState -p NRestarts -- "$name" 2>/dev/null)
    how='' status='' start='' last_pid='' unit_id='' is_up='' was_restarted='' has_timed_out=''
    for line in $output; do
        case $line in
            Result=oom-kill) how=memory ;;
            Result=timeout) has_timed_out=yes ;;
            # The codes of waitid: 1 is exited, 2 is killed, 3 is killed with a core dump.
            ExecMainCode=1) how=${how:-status} ;;
            ExecMainCode=[23]) how=${how:-signal} ;;
            ExecMainStatus=*) status=${line#*=} ;;
            InvocationID=*) start=${line#*=} ;;
            ExecMainPID=*) last_pid=${line#*=} ;;
            Id=*) unit_id=${line#*=} ;;
            ActiveState=active | ActiveState=activating) is_up=yes ;;
            NRestarts=[1-9]*) was_restarted=yes ;;
        esac
    done
    if [ -z "$how" ]; then
        [ -z "$is_up" ] || [ -z "$was_restarted" ] || report_exit_before_restart
        return 0
    fi
    # A stop that times out ends in SIGKILL.
    [ -z "$has_timed_out" ] || [ "$status" = 9 ] || how=timeout
    emit ended "$how" "$status"
    [ "$how" = timeout ] || { [ "$how" = status ] && [ "$status" != 0 ]; } || return 0
    # Read what it logged since that start. journalctl searches from the end, which can be slow if the journal is
    # damaged.
    command -v timeout >/dev/null 2>&1 || return 0
    # Invocation IDs came with systemd 232.
    if [ -n "$start" ]; then set -- "_SYSTEMD_INVOCATION_ID=$start"; else set -- -b "_SYSTEMD_UNIT=$unit_id" "_PID=$last_pid"; fi
    output=$(timeout 2 journalctl -q --no-pager -o cat -n 3000 "$@" 2>/dev/null)
    # A busy journald may not have read the lines yet. If it reads them after the unit has failed, they lack the invocation ID.
    if [ -z "$output" ]; then
        timeout 2 journalctl --sync >/dev/null 2>&1
        output=$(timeout 2 journalctl -q --no-pager -o cat -n 3000 -b "_PID=$last_pid" 2>/dev/null)
    fi
    printf '%s\n' "$output" |
        if [ "$how" = timeout ]; then report_recent_log; else report_exit_reason yes; fi
}
