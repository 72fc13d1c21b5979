# Helpers for the scripts of the process runtime.

# Sets $pid and $started to the member's process and its start time. Uses the pid file if its pid, start time and
# executable match. Otherwise searches for a process that is running the member's binary.
find_process() { # DIR
    is_in_pid_file "$1" || is_in_proc "$1"
}

is_in_pid_file() { # DIR
    pid=
    file_pid=
    file_started=
    # check-scripts: only numbers are taken from it
    { read -r file_pid && read -r file_started; } 2>/dev/null <"$1/pid"
    case $file_pid in
        '' | *[!0-9]*) ;;
        *)
            if read_process "$file_pid" && [ "$started" = "$file_started" ]; then
                read_exe "$file_pid"
                if [ "$exe" = "$1/etcd" ]; then
                    pid=$file_pid
                    return 0
                fi
            fi
            ;;
    esac
    return 1
}

is_in_proc() { # DIR
    pid=
    set +f
    candidates=$(ls -l /proc/[0-9]*/exe 2>/dev/null | EXE="$1/etcd" awk '
        { at = index($0, " -> "); if (!at) next
          target = substr($0, at + 4); sub(/ \(deleted\)$/, "", target)
          if (target == ENVIRON["EXE"]) { head = substr($0, 1, at - 1); n = split(head, part, "/"); print part[n - 1] } }')
    set -f
    for candidate in $candidates; do
        # Skip a `--version` call or a trial start by another quorate run.
        if tr '\0' '\n' 2>/dev/null <"/proc/$candidate/cmdline" | grep -qx -e --version -e '--data-dir=.*[.]quorate-trial-.*'; then continue; fi
        if read_process "$candidate"; then
            pid=$candidate
            read_exe "$pid"
            return 0
        fi
    done
    return 1
}

# Reports how the member's last process exited, as recorded by its supervisor.
report_last_exit() { # DIR
    exit_pid='' exit_started='' exit_code=''
    # check-scripts: only numbers are taken from it
    { read -r exit_pid && read -r exit_started && read -r exit_code; } 2>/dev/null <"$1/exit"
    case $exit_code in
        '' | *[!0-9]*) return 1 ;;
    esac
    # The shell reports a signal as a status above 128.
    if [ "$exit_code" -gt 128 ]; then
        emit exit-signal "$((exit_code - 128))"
    else
        emit exit-code "$exit_code"
    fi
}

# Changes to a member's directory, so that its files stay the same ones. Root takes a command only from files of its own.
enter_home() { # DIR
    enter_dir "$1" || refuse failed "cannot enter $1"
    is_privileged || return 0
    for file in . etcd args env; do
        [ ! -e "$file" ] || ls -ldn -- "$file" | judge_listing >/dev/null ||
            refuse failed "$1/${file#.} can be changed by another account, so root does not start the member from it. Connect \
as that account without \`become\`, or check its files and run \`chown -R root $1 && chmod -R go-w $1\`"
    done
}
