# Reports why the program that should start the member does not.

# Prints the last line of the unit's own log that reads like an error, or else its last line. Without any, prints systemd's.
last_error_of() { # UNIT
    timeout 3 journalctl -q --no-pager -b -o short -n 150 -u "$1" 2>/dev/null | awk '
        { is_own = $5 !~ /^systemd\[/; sub(/^[^ ]+ +[^ ]+ +[^ ]+ +[^ ]+ +[^ ]+ +/, ""); sub(/^[EF][0-9]+ [^]]*\] /, "") }
        !is_own && /^Start(ing|ed) / { is_new = 1 }
        !is_own && /Failed to (load|run|set|spawn)|Failed at|[Cc]ondition|Assertion|[Tt]imed out/ { of_systemd = $0; if (!/[Tt]imed/) error = last = "" }
        is_own {
            if (is_new) error = ""
            is_new = 0
            last = $0
            if (tolower($0) ~ /error|fail|fatal|unable|cannot|invalid|^mount: /) error = $0
        }
        END { print substr(error != "" ? error : last != "" ? last : of_systemd, 1, 1000) }'
}

# Succeeds if it has reported the unit. WHEN-STOPPED is a pattern for the unit file states in which a plain stop counts too.
report_if_failing() { # UNIT WHEN-STOPPED
    state=$nl$(systemctl show -p LoadState -p ActiveState -p SubState -p UnitFileState -p NRestarts -p MainPID -- "$1" 2>/dev/null)$nl
    case $state in
        *=not-found"$nl"*) return 1 ;;
        *"${nl}LoadState=masked"*) emit profile runner masked "$1" ;;
        *"${nl}ActiveState=failed"* | *"${nl}SubState=auto-restart"*) emit profile runner failed "$1" "$(last_error_of "$1")" ;;
        *"${nl}ActiveState=inactive"*${nl}UnitFileState=$2$nl*) emit profile runner stopped "$1" ;;
        *"${nl}NRestarts="[1-9]*)
            # It may be between two crashes.
            runner_pid=${state#*"${nl}MainPID="}
            runner_pid=${runner_pid%%"$nl"*}
            [ "$(ps -o etimes= -p "$runner_pid" 2>/dev/null || echo 0)" -lt 10 ] || return 1
            sleep 2
            [ ! -d "/proc/$runner_pid" ] || return 1
            emit profile runner failed "$1" "$(last_error_of "$1")"
            ;;
        *) return 1 ;;
    esac
}

report_kubelet() {
    # Without a manifest, the kubelet has nothing to start.
    [ -f "$name" ] || return 0
    for unit in containerd.service crio.service; do
        ! report_if_failing "$unit" enabled || return 0
    done
    ! report_if_failing kubelet.service '*' || return 0
    line=$(timeout 3 journalctl -q --no-pager -o cat --since=-90s -n 1000 -u kubelet.service 2>/dev/null |
        grep -aE 'Error syncing pod|Could not process manifest|Failed to admit' | grep -aF -e "${pod:-etcd}" -e "$name" | tail -n 1)
    case $line in
        '' | *CrashLoopBackOff*) ;;
        *) emit profile runner refusing kubelet.service "$(printf '%s\n' "${line#* err=}" | sed 's/.*desc = //; s/\\//g')" ;;
    esac
}

report_unit_and_requirements() {
    for unit in $(systemctl show -p Requires -p Requisite -p BindsTo -- "$name" 2>/dev/null | tr '= ' '\n' | grep -E '[.](service|mount)$'); do
        # systemd would start a stopped one by itself, but until then a disk hides its data.
        case $unit in *.mount) when_stopped='*' ;; *) when_stopped=never ;; esac
        ! report_if_failing "$unit" "$when_stopped" || return 0
    done
    for unit in $(systemctl show -p Conflicts -p ConflictedBy -- "$name" 2>/dev/null | tr '= ' '\n' | grep '[.]service$'); do
        case $(systemctl is-active -- "$unit") in
            active | activating)
                emit profile runner conflicting "$unit"
                return 0
                ;;
        esac
    done
    state=$nl$(systemctl show -p Result -p ExecStartPre -p ConditionResult -p ConditionTimestampMonotonic -- "$name" 2>/dev/null)$nl
    case $state in
        *"${nl}Result=resources"* | *"${nl}Result="[!s]*"${nl}ExecStartPre="*'code=exited ; status='[1-9]* | \
            *"${nl}ConditionResult=no${nl}ConditionTimestampMonotonic="[1-9]*)
            emit profile runner refusing "$name" "$(last_error_of "$name")"
            ;;
    esac
}

report_runner() {
    command -v systemctl >/dev/null 2>&1 || return 0
    case $mode in
        pod) report_kubelet ;;
        systemd) report_unit_and_requirements ;;
        container)
            report_if_failing containerd.service never || report_if_failing docker.service enabled ||
                [ "$name" = - ] || report_unit_and_requirements
            ;;
    esac
}
