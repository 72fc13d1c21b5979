# Arms a restart timer, in place of any earlier one. Arguments: DIR TOKEN (NAME COUNT ARGUMENT...)...
#
# Each NAME is a script, whose text the function print_NAME gives. The script `run` is the timer itself.
main() {
    timer=$1 token=$2
    shift 2
    if [ -d "$timer" ]; then
        stop_timer
        remove_timer
    fi
    output=$({ mkdir -- "$timer" && true >"$timer/changed" && save_scripts "$@" && echo "$token" >"$timer/armed"; } 2>&1) || {
        rm -rf -- "$timer"
        refuse_failed "writing to $timer" "$output"
    }
    launch
    finish ok
}

save_scripts() { # (NAME COUNT ARGUMENT...)...
    while [ $# -gt 0 ]; do
        script=$timer/$1 count=$2
        "print_$1" >"$script" || return
        shift 2
        while [ "$count" -gt 0 ]; do
            printf '%s\n' "$1" || return
            shift
            count=$((count - 1))
        done >"$script.arguments"
    done
}

# The timer gets a session of its own, so that it outlives the connection. Under systemd it also gets a scope, because logind may
# kill all processes of a login when that ends. From systemd 258 on, a scope expands variables in its arguments unless that is turned off.
launch() {
    command -v setsid >/dev/null 2>&1 || refuse_without_timer 'the program setsid is missing'
    set --
    while IFS= read -r word; do set -- "$@" "$word"; done <"$timer/run.arguments"
    # shellcheck disable=SC2016 # the inner shell expands these
    setsid sh -c 'cd /
        [ -w /run/systemd/system ] || exec sh "$@"
        literal=--expand-environment=no
        systemd-run "$literal" --version || literal=
        systemd-run --quiet --scope $literal --description="quorate restart timer" sh "$@" || exec sh "$@"
    ' sh "$timer/run" timer "$@" </dev/null >/dev/null 2>&1 &
    # This stands in for the timer's own record until that exists.
    read_process "$!" || refuse_without_timer 'the timer exited at once'
    (set -C && printf '%s %s\n' "$!" "$started" >"$timer/process") 2>/dev/null
}

refuse_without_timer() { # MESSAGE
    rm -rf -- "$timer"
    refuse failed "$1"
}
