# Starts a stopped member again once its controller has been silent for too long. It runs on the host by itself. Arguments:
#
#   DIR TOKEN      its directory, and what is in the file `armed` there
#   CONTACT        a file that the controller touches
#   SECONDS        the longest silence
#   MEMBER RUN     for the report
#   DATA WAL       the member's directories
#   BINARY DIGESTS if not empty, the member's binary, and the digests that fit its options
#   DIR...         other directories in which the member may have run since its stop
main() {
    timer=$1 token=$2 contact=$3 seconds=$4 member=$5 run=$6 data=$7 wal=$8 binary=$9
    shift 9
    digests=$1
    shift
    is_armed_with "$token" || exit 0
    read_process "$$" && printf '%s %s\n' "$$" "$started" >"$timer/process.part" && mv -f -- "$timer/process.part" "$timer/process"
    count_down || exit 0
    mv -- "$timer/armed" "$timer/expired" || exit 0
    # No new command can begin now. One that still runs may be the start, whose end removes this timer.
    while has_running_command; do pulse; done
    [ -d "$timer" ] || exit 0
    choose_files "$@"
    outcome=$(obstacle)
    [ -n "$outcome" ] || start_member
    printf '%s\n' "member $member" "run $run" "files $files" "outcome $outcome" >"$timer/report"
    exit 0
}

# Shows that the timer is alive, and waits for a second.
pulse() {
    true >"$timer/pulse"
    sleep 1
}

# Fails if the timer was disarmed.
count_down() {
    last_contact=none
    while is_armed_with "$token"; do
        [ ! -e "$timer/due" ] || return 0
        now
        touched=$(stat -c %Y -- "$contact")
        [ "$touched" = "$last_contact" ] || last_contact=$touched deadline=$((now + seconds * 100))
        [ "$now" -lt "$deadline" ] || return 0
        pulse
    done
    return 1
}

# Gives the member its previous files, unless it may have run with the changed ones. Sets $files to which it has.
choose_files() { # DIR...
    files=changed
    [ ! -f "$timer/check" ] || run_saved check >/dev/null
    [ -f "$timer/changed" ] || return 0
    if [ -s "$timer/changed" ] && has_run_since_change "$data/member" ${wal:+"$wal"} "$@"; then return 0; fi
    files=previous
    undo_changes || files=mixed
}

has_run_since_change() { # DIR...
    [ -n "$(find -H "$@" -type f -newer "$timer/first-change" 2>/dev/null)" ] || is_busy "$data" "$wal"
}

undo_changes() {
    [ -s "$timer/changed" ] || return 0
    while read -r state path; do
        previous=${path%/*}/.${path##*/}.quorate-old
        # shellcheck disable=SC3013 # every supported shell has -ef
        if [ "$state" = absent ]; then
            remove_file "$path" || return
        elif [ ! "$previous" -ef "$path" ]; then
            rename_path "$previous" "$path" || return
        fi
    done <"$timer/changed"
    ! grep -qE '[.]service($|[.]d/)' -- "$timer/changed" || with_timeout 30 systemctl daemon-reload
}

# Prints why the member must not start.
obstacle() {
    data_dir "$data"
    if [ "$files" = mixed ] || [ ! -f "$timer/start" ]; then
        echo not-restored
    elif [ -e "$marker" ]; then
        echo replacing
    elif [ "$files" = changed ]; then
        return
    elif [ -z "$(find -H "${wal:-$data/member/wal}" -name '*.wal' 2>/dev/null)" ]; then
        echo no-data
    elif [ -n "$binary" ]; then
        digest "$binary"
        case " $digests " in *" ${digest:-none} "*) ;; *) echo other-binary ;; esac
    fi
}

start_member() {
    case $(run_saved start) in
        *"${nl}timer died "*) outcome=failed ;;
        *"${nl}timer end ok"*) outcome=started ;;
        *) outcome=failed ;;
    esac
}

run_saved() ( # NAME
    script=$timer/$1
    set --
    while IFS= read -r word; do set -- "$@" "$word"; done <"$script.arguments"
    exec sh "$script" timer "$@"
)
