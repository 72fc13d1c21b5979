# Starts a member of the process runtime. Arguments: DIR HUNDREDTHS LINES DATA WAL [ARGUMENT...].
#
# Extra arguments apply only to this start, and win because etcd uses the last occurrence of a flag. The member runs in
# its own session, so it outlives the connection and has no terminal. A supervisor waits for it and records its exit
# status.
main() {
    commit_to_start
    must_resolve_dir "$1"
    dir=$resolved_path
    max=$2 lines=$3 data=$4 wal=$5
    shift 5
    enter_home "$dir"
    exit_if_running
    must_resolve "$data"
    data=$resolved_path
    if [ -d "$data" ] && is_busy "$data" "$wal"; then
        exit_if_running
        describe_holder
        refuse busy "$holder_name is using $data and was not started from $dir/etcd; stop it first"
    fi
    for file in etcd args; do
        [ -f "$dir/$file" ] || refuse missing "$dir/$file does not exist"
    done
    must "writing $dir/log" append_to_file ./log true
    size=$(from_file ./log wc -c)
    stage_file ./pid 600 true
    stage_file ./exit 600 true
    start "$@"
    now
    start_time=$now
    while :; do
        finish_if_exited
        now
        [ "$((now - start_time))" -lt "$max" ] || break
        short_sleep 005
    done
    # The pid file may lag, and the process counts as the member only after it has exec'd etcd.
    while ! is_in_pid_file "$dir"; do
        now
        [ "$((now - start_time))" -lt "$((max + 500))" ] || refuse failed "no process is running $dir/etcd 5 s after it was started"
        finish_if_exited
        short_sleep 005
    done
    ready
}

finish_if_exited() {
    find_exit || return 0
    exit_if_running
    emit died "$exit_pid"
    report_last_exit "$dir"
    from_file ./log tail -c "+$((size + 1))" | tail -c 65536 | newest_lines "$lines" | emit_lines log
    finish ok
}

# Exits if the member is already running. The pid and exit files miss a process that was started manually, so this also
# searches /proc and corrects them.
exit_if_running() {
    if ! is_in_pid_file "$dir"; then
        is_in_proc "$dir" || return 0
        remove_file ./exit
        write_file ./pid 600 print_line "$pid$nl$started"
    fi
    emit already yes
    ready
}

ready() {
    emit pid "$pid"
    read_exe "$pid"
    emit exe "$exe"
    emit replaced "$replaced"
    finish ok
}

find_exit() {
    exit_pid=
    { read -r exit_pid; } 2>/dev/null <./exit
    [ -n "$exit_pid" ]
}

# Starts the supervisor. The args and env files have one word per line, and the script's environment is not inherited.
# The supervisor reads env itself, because its arguments are visible to every user on the host.
# check-scripts: it works in the directory that enter_home has checked
start() { # EXTRA-ARGUMENT...
    more=$#
    # The full path identifies the member in a list of processes, but another account may be able to redirect it.
    if root_controls "$dir"; then set -- "$@" "$dir/etcd"; else set -- "$@" ./etcd; fi
    while IFS= read -r word || [ -n "$word" ]; do
        set -- "$@" "$word"
    done <args
    # Rotate the extra arguments to the end.
    while [ "$more" -gt 0 ]; do
        word=$1
        shift
        set -- "$@" "$word"
        more=$((more - 1))
    done
    # shellcheck disable=SC2016 # the supervisor expands these
    env -i "PATH=$PATH" "HOME=$dir" setsid sh -c '
        trap "" HUP
        shift
        (
            unset PWD OLDPWD
            [ ! -f env ] || while IFS= read -r word || [ -n "$word" ]; do
                case $word in [A-Za-z_]*=*) command export "$word" ;; esac
            done <env
            exec "$@"
        ) </dev/null >>log 2>&1 &
        child=$!
        started=
        { IFS= read -r stat <"/proc/$child/stat"; } 2>/dev/null && {
            set -f
            set -- ${stat##*) }
            started=${20}
        }
        printf "%s\n%s\n" "$child" "$started" >pid.part && mv -f pid.part pid
        wait "$child"
        code=$?
        printf "%s\n%s\n%s\n" "$child" "$started" "$code" >exit.part && mv -f exit.part exit
    ' runner "$dir" "$@" </dev/null >/dev/null 2>&1 &
}
