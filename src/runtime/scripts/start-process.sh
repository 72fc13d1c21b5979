# Starts a member of the process runtime: DIR HUNDREDTHS LINES DATA WAL [ARGUMENT...]. More arguments are for this start alone: to etcd the
# last of one name counts. In a session of its own, so that it lives on without us
# and without a terminal. A runner waits for it and writes down how it ended.
main() {
    dir=$(cd -P -- "$1" 2>/dev/null && pwd) || refuse missing "$1 is not there"
    most=$2 lines=$3 data=$4 wal=$5
    shift 5
    runs_already
    if data=$(cd -P -- "$data" 2>/dev/null && pwd) && is_busy "$data" "$wal"; then
        runs_already
        name_holder
        refuse busy "$who is using $data and was not started from $dir/etcd; stop it first"
    fi
    for file in etcd args; do
        [ -f "$dir/$file" ] || refuse missing "$dir/$file is not there"
    done
    said=$({ : >>"$dir/log"; } 2>&1) || refuse_failed "writing $dir/log" "$said"
    size=$(wc -c <"$dir/log")
    : >"$dir/pid"
    : >"$dir/exit"
    start "$@"
    now
    began=$now
    while :; do
        if find_exit; then
            runs_already
            tell died "$exit_pid"
            tell_last_exit "$dir"
            tail -c "+$((size + 1))" "$dir/log" | tail -c 65536 | newest_lines "$lines" | tell_lines log
            done_with ok
        fi
        now
        [ "$((now - began))" -lt "$most" ] || break
        rest 005
    done
    # The pid file may be a moment behind; a process that has not become etcd yet is not the member yet.
    while ! is_in_pid_file "$dir"; do
        now
        [ "$((now - began))" -lt "$((most + 500))" ] || refuse failed "no process of $dir/etcd was seen 5 s after its start"
        if find_exit; then
            runs_already
            tell died "$exit_pid"
            tell_last_exit "$dir"
            tail -c "+$((size + 1))" "$dir/log" | tail -c 65536 | newest_lines "$lines" | tell_lines log
            done_with ok
        fi
        rest 005
    done
    ready
}

# Ends the script if the member is running. The pid and exit files know nothing of a process that was started by hand, so /proc is
# always searched, and the files are corrected.
runs_already() {
    if ! is_in_pid_file "$dir"; then
        is_in_proc "$dir" || return 0
        rm -f -- "$dir/exit"
        printf '%s\n%s\n' "$pid" "$started" >"$dir/pid.part" && mv -f -- "$dir/pid.part" "$dir/pid"
    fi
    tell already yes
    ready
}

ready() {
    tell ready yes
    tell pid "$pid"
    tell started "$started"
    look_at_exe "$pid"
    tell exe "$exe"
    tell replaced "$replaced"
    done_with ok
}

find_exit() {
    exit_pid=
    { read -r exit_pid; } 2>/dev/null <"$dir/exit"
    [ -n "$exit_pid" ]
}

# Lists of one word a line: the arguments, and the environment (nothing of ours gets into it). The runner reads that itself: in its
# arguments everybody on the host would see it.
start() { # MORE...
    more=$#
    set -- "$@" "$dir/etcd"
    while IFS= read -r word || [ -n "$word" ]; do
        set -- "$@" "$word"
    done <"$dir/args"
    # Those that came first go to the end.
    while [ "$more" -gt 0 ]; do
        word=$1
        shift
        set -- "$@" "$word"
        more=$((more - 1))
    done
    # shellcheck disable=SC2016 # it is the runner that fills these in
    env -i "PATH=$PATH" "HOME=$dir" setsid sh -c '
        trap "" HUP
        dir=$1
        shift
        cd "$dir" || exit 1
        (
            unset PWD OLDPWD
            [ ! -f env ] || while IFS= read -r word || [ -n "$word" ]; do
                case $word in [A-Za-z_]*=*) command export "$word" ;; esac
            done <env
            exec "$@"
        ) </dev/null >>"$dir/log" 2>&1 &
        child=$!
        started=
        { IFS= read -r stat <"/proc/$child/stat"; } 2>/dev/null && {
            set -f
            set -- ${stat##*) }
            started=${20}
        }
        printf "%s\n%s\n" "$child" "$started" >"$dir/pid.part" && mv -f "$dir/pid.part" "$dir/pid"
        wait "$child"
        code=$?
        printf "%s\n%s\n%s\n" "$child" "$started" "$code" >"$dir/exit.part" && mv -f "$dir/exit.part" "$dir/exit"
    ' runner "$dir" "$@" </dev/null >/dev/null 2>&1 &
}
main "$@" </dev/null
