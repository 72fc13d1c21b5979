# Shared by the restart timer and the scripts that control it. These files are in its directory:
#
#   armed, expired     the token of the run. One rename decides between the controller and the timer
#   running.PID        a command of the controller, which registers here before it reads `armed` (host/fence.rs)
#   changed            the member's files that were changed since the stop. It becomes `committed` at a start
#   run, start, check  scripts, each with its NAME.arguments
#   report             what the timer has done

is_armed_with() { # TOKEN
    { read -r armed_token <"$timer/armed"; } 2>/dev/null && [ "$armed_token" = "$1" ]
}

has_running_command() {
    set +f
    set -- "$timer"/running.*
    set -f
    for registration in "$@"; do
        read_process "${registration##*.}" || continue
        IFS= read -r registered <"$registration"
        # The file is empty on a full disk. Otherwise its start time tells the command from a later process with its PID.
        case ${registered:- $started } in *" $started "*) return 0 ;; esac
    done 2>/dev/null
    return 1
}

await_timer_process() {
    while find_timer_process; do short_sleep 1; done
}

# Keeps the timer from expiring, or waits for it if it has expired already.
stop_timer() {
    mv -f -- "$timer/armed" "$timer/disarmed" 2>/dev/null || await_timer_process
}
