# Holds a lock for as long as heartbeats arrive on standard input.
#
# Arguments: DIR NAME RECORD TRIES TIMEOUT RESUMES. RECORD is one line that identifies the holder to other runs. Prints "held",
# "taken RECORD" or "failed REASON" on the first line, then "beat" for each line that it reads. "held timer" means that an earlier
# run has left a restart timer. Exits and releases the lock at the end of its input, after TIMEOUT seconds without input, or when it
# is killed.
#
# If root cannot use DIR as it is, "in DIRECTORY" comes before all that. The script needs the helpers for files.
#
# If RESUMES is `yes`, this run has held the lock before, and gets it only if no other run has had it since.
set -uf
LC_ALL=C
export LC_ALL
PATH=${PATH:-/usr/bin:/bin}:/usr/sbin:/sbin:/usr/bin:/bin
export PATH
unset CDPATH
umask 022
directory=$1 name=$2 record=$3 tries=$4 idle_timeout=$5 resumes=$6
own=''

main() {
    choose_directory
    lock=$directory/$name.lock
    timer=$directory/$name.timer
    # The record and the process of the last holder. It stays after the release, for lock_check.rs.
    last=$directory/$name.last
    for file in "$lock" "$last"; do
        [ ! -L "$file" ] || fail "$file is a symbolic link"
    done
    touch_errors=$({ : >>"$lock"; } 2>&1) || fail "$touch_errors"
    [ "$resumes" = no ] || end_earlier_holder
    if command -v flock >/dev/null 2>&1; then
        take_by_flock
    else
        take_by_link
    fi
    trap release_lock EXIT
    trap 'exit 0' HUP INT PIPE
    [ "$resumes" = no ] || require_last_holder
    # A user who ends this process wants the run to lose its lock.
    trap 'rm -f -- "$last"; exit 0' TERM
    printf '%s\n' "$record" >"$lock" || fail "cannot write $lock"
    { printf '%s\n' "$record" "$$:$(start_of "$$")" >"$last"; } 2>/dev/null || rm -f -- "$last"
    if [ -d "$timer" ]; then echo held timer; else echo held; fi
    # Without timeout(1), the lock is released only when the connection closes.
    clock=
    without_lock timeout 5 true 2>/dev/null && clock=yes
    while beat; do
        [ ! -d "$timer" ] || { true >"$timer/contact"; } 2>/dev/null
        echo beat || exit 0
    done
    exit 0
}

# Runs a command without the lock descriptor, so that no child can keep the lock after this shell exits. A plain
# redirection is not enough: busybox runs timeout(1) without exec and leaves a waiting process behind, which would keep
# the descriptor open.
without_lock() {
    (exec 9>&- && exec "$@")
}

beat() {
    if [ -n "$clock" ]; then
        without_lock timeout "$idle_timeout" sh -c 'read -r beat' >/dev/null 2>&1
    else
        read -r beat
    fi
}

read_last_holder() {
    last_record='' last_process=''
    { IFS= read -r last_record && read -r last_process; } 2>/dev/null <"$last"
}

# The host may not have noticed yet that the connection of this run's earlier process is lost.
end_earlier_holder() {
    read_last_holder
    [ "$last_record" = "$record" ] && is_alive "$last_process" || return 0
    kill -KILL "${last_process%%:*}"
    while is_alive "$last_process"; do sleep 0.1 2>/dev/null || sleep 1; done
}

require_last_holder() {
    read_last_holder
    [ -n "$last_record" ] || fail "the host was rebooted, or the lock's process was ended there"
    [ "$last_record" != "$record" ] || return 0
    printf 'taken %s\n' "$last_record" | cut -b 1-4000
    exit 0
}

# The lock, the fence and the restart timer use plain commands, and the timer runs the scripts that it finds. So root keeps their
# files only where no other account can reach.
choose_directory() {
    output=$(make_dir "$directory" 2>&1) || fail "$output"
    if ! is_privileged; then
        # In another user's directory the lock file could be anything, including a link to another file.
        [ -O "$directory" ] || [ "$(id -u)" = 0 ] || fail "$directory is owned by another user"
        return
    fi
    resolve_links "$directory" || fail "$link_error"
    case $resolved_path in *[[:cntrl:]]*) fail "$directory leads to a path with a control character" ;; esac
    if ! root_controls "$resolved_path"; then
        resolved_path=/run/quorate/for$resolved_path
        output=$(make_dir "$resolved_path" 2>&1) || fail "$output"
    fi
    [ "$resolved_path" = "$directory" ] || printf 'in %s\n' "$resolved_path"
    directory=$resolved_path
}

release_lock() {
    # Keep the directory, because another run may be about to create a lock in it.
    rm -f -- "$lock"
    [ -z "$own" ] || rm -f -- "$own"
}

fail() {
    printf 'failed %s\n' "$(printf '%s' "$1" | tr '\n' ' ')"
    exit 0
}

taken() {
    printf 'taken %s\n' "$(head -n 1 -- "$lock" 2>/dev/null | cut -b 1-4000)"
    exit 0
}

# Retries, because a holder that was just stopped may need a moment to exit.
retry_or_report_taken() {
    tried=$((tried + 1))
    # This run already holds the lock under another name for this host, so waiting would not help.
    [ "$(head -n 1 -- "$lock" 2>/dev/null)" != "$record" ] || taken
    [ "$tried" -lt "$tries" ] || taken
    sleep 0.1 2>/dev/null || sleep 1
}

take_by_flock() {
    tried=0
    while :; do
        output=$({ : >>"$lock"; } 2>&1) || fail "$output"
        exec 9>>"$lock"
        until flock -n 9; do retry_or_report_taken; done
        # The previous holder removes the file on release. In that case this lock is on an unlinked file that no other
        # run can find.
        [ "$(stat -L -c %d:%i "/proc/$$/fd/9" 2>/dev/null)" != "$(stat -c %d:%i -- "$lock" 2>/dev/null)" ] || return 0
        exec 9>&-
        retry_or_report_taken
    done
}

# The fallback without flock(1). A symbolic link records the pid and start time of the holder. Links are numbered and
# the highest wins. The link of a dead holder is superseded by the next number rather than removed first, so two
# processes that find the same dead holder cannot both take the lock.
take_by_link() {
    tried=0
    own_start=$(start_of "$$")
    [ -n "$own_start" ] || fail "cannot read /proc/$$/stat"
    while :; do
        find_highest
        if [ "$highest" != 0 ] && is_alive "$(readlink -- "$lock.$highest")"; then
            retry_or_report_taken
            continue
        fi
        mine=$((highest + 1))
        if ln -s -- "$$:$own_start" "$lock.$mine" 2>/dev/null; then
            find_highest
            if [ "$highest" = "$mine" ]; then
                own=$lock.$mine
                while [ "$mine" -gt 1 ]; do
                    mine=$((mine - 1))
                    [ -L "$lock.$mine" ] || break
                    rm -f -- "$lock.$mine"
                done
                return 0
            fi
            rm -f -- "$lock.$mine"
        fi
        retry_or_report_taken
    done
}

find_highest() {
    highest=0
    set +f
    for link in "$lock".[1-9]*; do
        number=${link##*.}
        case $number in *[!0-9]*) continue ;; esac
        if [ -L "$link" ] && [ "$number" -gt "$highest" ]; then highest=$number; fi
    done
    set -f
}

is_alive() { # PID:START
    [ "$(start_of "${1%%:*}")" = "${1##*:}" ]
}

# Prints the start time of a process in clock ticks since boot (field 22 of /proc/PID/stat), or nothing if it is gone or
# a zombie.
start_of() {
    { IFS= read -r stat <"/proc/$1/stat"; } 2>/dev/null || return 0
    # shellcheck disable=SC2086 # fields, split on purpose
    set -- ${stat##*) }
    case $1 in Z | X | x) return 0 ;; esac
    printf '%s' "${20}"
}
main
