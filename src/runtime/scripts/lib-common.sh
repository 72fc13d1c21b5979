# shellcheck shell=sh
# No script uses everything here, and functions return results in variables (SC2317, SC2034). The links in /proc are
# read with one ls, and compared as whole strings (SC2012). The helpers for files run in subshells to keep their
# variables apart (SC2030, SC2031).
# shellcheck disable=SC2317,SC2034,SC2012,SC2030,SC2031
# The prelude of every runtime script. The first argument is a nonce that prefixes each response line, so that output
# from a login shell is never mistaken for a response. Nothing here reads standard input.
set -uf
LC_ALL=C
export LC_ALL
PATH=${PATH:-/usr/bin:/bin}:/usr/local/sbin:/usr/local/bin:/usr/sbin:/sbin:/usr/bin:/bin
export PATH
umask 077
unset CDPATH
nonce=$1
shift
nl='
'

# Prints one response line, a key and a value. It starts on a new line whatever was printed before.
emit() {
    printf '\n%s %s %s\n' "$nonce" "$1" "$2"
}

# An awk function that truncates a line to 500 bytes. A fatal log line is kept whole, apart from its stack trace.
shortened='
    function is_fatal(text) { return text ~ /"level":"(fatal|panic)"|^[-0-9]+ [0-9:.]+ C [|] |"msg":"failed to (verify flags|start etcd)"/ }
    function shortened(text) {
        if (!is_fatal(text)) return substr(text, 1, 500)
        sub(/,"stacktrace":".*"[}]$/, "}", text)
        return substr(text, 1, 1900)
    }'

# Prints each line of standard input as a response line.
emit_lines() {
    awk -v before="$nonce $1 " "$shortened"' { print before shortened($0) }'
}

# The directory of the member's restart timer, if this script runs under one (restart-timer.sh).
timer=${quorate_timer:-} disarms_timer=no is_left_running=no

# Call this before a start. The member may then run with its changed files, so the timer must leave them. The end of the
# script disarms the timer.
commit_to_start() {
    [ -n "$timer" ] || return 0
    # check-scripts: the timer's directory is private
    mv -f -- "$timer/changed" "$timer/committed" 2>/dev/null
    disarms_timer=yes
}

# Sets $timer_pid to the timer's process. Fails if that has ended.
find_timer_process() {
    { read -r timer_pid timer_started <"$timer/process"; } 2>/dev/null &&
        read_process "$timer_pid" && [ "$started" = "$timer_started" ]
}

# Removes the timer, its process, and the previous files that it has kept.
remove_timer() {
    ! find_timer_process || kill "$timer_pid" 2>/dev/null
    cat -- "$timer/changed" "$timer/committed" 2>/dev/null | while IFS= read -r changed; do
        changed=${changed#* }
        remove_file "${changed%/*}/.${changed##*/}.quorate-old"
        # That file may have been all that was left in the directory of a drop-in.
        case $changed in *.service.d/*) remove_empty_dir "${changed%/*}" 2>/dev/null ;; esac
    done
    # A script may register itself during the first attempt.
    remove_tree "$timer" 2>/dev/null || remove_tree "$timer"
}

finish() {
    if [ "$disarms_timer" = yes ]; then
        remove_timer
        emit timer disarmed
    fi
    emit end "$1"
    [ "$1" = ok ] && [ "$is_left_running" = no ] || exit "${quorate_halt:-0}"
    exit 0
}

# Prints the last lines of a log. If a fatal message is further up, prints it before its stack trace. A panic that etcd has just logged
# is repeated by Go with fewer details.
newest_lines() { # MAX-LINES
    awk -v max="$1" "$shortened"'
        { line[NR % max] = $0 }
        is_fatal($0) || /^panic: |^fatal error: / && (!at || NR > at + 3) { why = $0; at = NR }
        END {
            from = NR > max ? NR - max + 1 : 1
            if (at && at < from) { print why; from++ }
            for (i = from; i <= NR; i++) print line[i % max]
        }'
}

# awk functions that need the variable `max`. add() takes a log line. show() prints the older warnings and errors, then
# the newest lines. Older lines that differ only in their numbers are capped at 20, which is enough to count them.
# shellcheck disable=SC2034 # used by the scripts that are put behind this
log_lines=$shortened'
    function add(text, old, kind) {
        line[++n] = shortened(text)
        if (n <= max) return
        old = line[n - max]
        delete line[n - max]
        if (old !~ / [WEC] [|] |"level":"(warn|error|dpanic|panic|fatal)"|^panic: |^fatal error: /) return
        kind = old
        gsub(/[0-9]+/, "", kind)
        if (of_kind[kind]++ >= 20) return
        if (kept < max) worse[++kept] = old
        else lost++
    }
    function show(before, i) {
        for (i = 1; i <= kept; i++) print before worse[i]
        if (lost) print before "- - W | " lost " older warnings and errors are in the log"
        for (i = n > max ? n - max + 1 : 1; i <= n; i++) print before line[i]
    }'

# Succeeds if both texts have the same initial cluster token. An interrupted creation can then resume, even if its spec
# has changed.
same_creation() { # TEXT TEXT
    one=$(printf '%s\n' "$1" | sed -n 's/.*--initial-cluster-token=\([A-Za-z0-9._-]*\).*/\1/p' | head -n 1)
    other=$(printf '%s\n' "$2" | sed -n 's/.*--initial-cluster-token=\([A-Za-z0-9._-]*\).*/\1/p' | head -n 1)
    [ -n "$one" ] && [ "$one" = "$other" ]
}

# Exits with a refusal. Takes a code word for quorate and a message for the user.
refuse() {
    emit refused "$1"
    printf '%s\n' "$2" | tail -n 8 | emit_lines seen
    finish refused
}

# Refuses after a failed file operation, and picks the code word from the system's error message.
refuse_failed() { # ACTION ERROR-MESSAGE
    case $2 in
        *'No space left'* | *'quota exceeded'*) refuse no-space "$1: $2" ;;
        *'Read-only file system'*) refuse read-only "$1: $2" ;;
        *'Permission denied'* | *'not permitted'*) refuse permission "$1: $2" ;;
        *) refuse failed "$1: $2" ;;
    esac
}

# Runs a file operation, and refuses if it fails.
must() { # ACTION COMMAND...
    # A script may have waited since the check at its start (host/lock_check.rs).
    [ -z "${quorate_lock:-}" ] || require_lock
    output=$(shift && "$@" 2>&1) || refuse_failed "$1" "$output"
}

# Sets $resolved_path to a path without its links, whether or not it exists. Refuses a link that root must not follow.
must_resolve() { # PATH
    resolve_links "$1" || refuse failed "$link_error"
}

# The same for a directory that must exist.
must_resolve_dir() { # PATH
    [ -d "$1" ] || refuse missing "$1 does not exist"
    must_resolve "$1"
}

print_line() { # TEXT
    printf '%s\n' "$1"
}

# Writes a line of text, and makes the new name durable too.
write_marker() { # FILE TEXT [MODE]
    must "writing $1" write_file "$1" "${3:-600}" print_line "$2"
    flush "${1%/*}/"
}

# Copies a program. BEFORE-RENAME is a command that gets the finished file and PATH.
install_program() ( # SOURCE PATH [BEFORE-RENAME]
    staged_program=${2%/*}/.${2##*/}.quorate-part
    stage_file "$staged_program" 755 from_file "$1" cat || exit
    "${3:-true}" "$staged_program" "$2" && place_file "$staged_program" "$2"
)

# Sets $now to hundredths of a second since boot, without starting a process.
now() {
    read -r up _ </proc/uptime
    now=${up%.*}${up#*.}
    # "0.05" becomes "005", which the shell would read as octal.
    now=${now#"${now%%[!0]*}"}
    now=${now:-0}
}

# Sleeps for a fraction of a second, or for a whole second if sleep does not support fractions.
short_sleep() {
    sleep "0.$1" 2>/dev/null || sleep 1
}

with_timeout() { # SECONDS COMMAND...
    if command -v timeout >/dev/null 2>&1; then
        timeout "$@"
    else
        shift
        "$@"
    fi
}

# Sets $digest to a file's SHA-256. Prefers openssl, which is three times faster than sha256sum.
digest() {
    digest=$(from_file "$1" openssl dgst -sha256 -r 2>/dev/null) || digest=$(from_file "$1" sha256sum 2>/dev/null) || digest=
    digest=${digest%% *}
}

# A fingerprint detects a change to a file without reading it.
print_form='%d:%i:%s:%y:%z'
fingerprint() {
    fingerprint=$(stat -c "$print_form" -- "$1" 2>/dev/null) || fingerprint=
}

# Sets $first_print and $second_print to the fingerprints of two files, following links. Uses one process if there are
# no links.
fingerprint_pair() {
    if [ -L "$1" ] || [ -L "$2" ]; then
        must_resolve "$1"
        fingerprint "$resolved_path"
        first_print=$fingerprint
        must_resolve "$2"
        fingerprint "$resolved_path"
        second_print=$fingerprint
        return
    fi
    first_print=$(stat -c "$print_form" -- "$1" "$2" 2>/dev/null)
    second_print=${first_print#*"$nl"}
    first_print=${first_print%%"$nl"*}
}

# Sets $state and $started (clock ticks since boot) for a process. Fails if it is gone or a zombie.
read_process() {
    started=
    state=
    { IFS= read -r stat <"/proc/$1/stat"; } 2>/dev/null || return 1
    stat_fields=${stat##*) }
    # shellcheck disable=SC2086 # fields, split on purpose
    set -- $stat_fields
    state=$1
    started=${20}
    case $state in
        Z | X | x) return 1 ;;
    esac
}

# Reports a process that did not stop on request, and whether it is suspended and so cannot handle signals.
report_alive() { # PID
    is_left_running=yes
    emit alive "$1"
    if read_process "$1" && [ "$state" = T ]; then emit suspended yes; fi
}

# Sets $exe to a process's executable without the " (deleted)" suffix, and $replaced to whether it had that suffix.
read_exe() {
    exe=$(readlink "/proc/$1/exe" 2>/dev/null) || exe=
    replaced=no
    case $exe in
        *' (deleted)')
            exe=${exe%' (deleted)'}
            replaced=yes
            ;;
    esac
}

# Sets $holder to a process that has open files under one of the directories, according to /proc.
find_holder() {
    holder=
    for directory in "$@"; do
        [ -n "$directory" ] || continue
        set +f
        holder=$(ls -l /proc/[0-9]*/fd 2>/dev/null | FOLDER=$directory/ awk '
            /^\/proc\/[0-9]+\/fd:$/ { split($0, part, "/"); pid = part[3]; next }
            { at = index($0, " -> "); if (at && index(substr($0, at + 4), ENVIRON["FOLDER"]) == 1) { print pid; exit } }')
        set -f
        [ -z "$holder" ] || return 0
    done
    return 1
}

# Sets $holder_name to a description of $holder for the user, including its systemd unit if it has one.
describe_holder() {
    holder_name="a process in another PID namespace"
    [ -z "${QUORATE_HELPER:-}" ] || holder_name="the member's pod"
    [ -n "$holder" ] || return 0
    read_exe "$holder"
    holder_name="process $holder ($exe)"
    holder_unit=$(sed -n 's|^.*/\([^/]*\.service\).*$|\1|p' "/proc/$holder/cgroup" 2>/dev/null | tail -n 1)
    [ -z "$holder_unit" ] || holder_name="$holder_name in $holder_unit"
}

# Succeeds and sets $holder if a process is using a data directory. etcd locks member/snap/db and its WAL files.
# /proc/locks is cheap to read, so all open files are scanned only if it lists one of them.
is_busy() { # DATA [WAL]
    holder=
    # A helper pod does not see the member's process, only its lock.
    if [ -n "${QUORATE_HELPER:-}" ]; then
        [ -r "$1/member/snap/db" ] && ! flock -s -n "$1/member/snap/db" true
        return
    fi
    set +f
    found=$(ls -i "$1"/member/snap/db "$1"/member/wal/*.wal ${2:+"$2"/*.wal} 2>/dev/null |
        awk 'locks { for (i = 1; i <= NF; i++) if (split($i, part, ":") == 3 && (part[3] in used)) { print "yes"; exit } next }
             { used[$1] = 1 }' - locks=1 /proc/locks)
    set -f
    [ -n "$found" ] && find_holder "$@" && return 0
    # A process in another PID namespace shows only by its lock.
    stays_locked "$1/member/snap/db"
}

# A process that is exiting lists no files either, but soon releases its locks.
stays_locked() { # FILE
    [ -r "$1" ] || return 1
    for _ in 1 2 3 4 5 6 7 8 9 10; do
        flock -s -n "$1" true 2>/dev/null
        [ $? = 1 ] || return 1
        short_sleep 3
    done
}

# Succeeds if a directory belongs to an account, or is open to more than its owner.
is_writable_by() { # ACCOUNT DIR
    case $(stat -L -c '%u %A' -- "$2" 2>/dev/null) in
        "$(id -u -- "$1" 2>/dev/null) "* | *' d????w'* | *' d???????w'*) return 0 ;;
    esac
    return 1
}

give_to() ( # ACCOUNT PATH
    # check-scripts: it is pinned
    pin 7 "$2" && chown -- "$1:$(id -g -- "$1")" "$pinned"
)

# etcd builds a new WAL beside its directory, so the account needs the one above. One that exists stays as it is.
make_wal_parent() { # ACCOUNT DATA WAL
    case $3 in '' | "$2"/*) return 0 ;; esac
    [ ! -d "${3%/*}/" ] || return 0
    must "creating ${3%/*}" make_dir "${3%/*}"
    case $1 in *[!0-9]*) must "giving ${3%/*} to $1" give_to "$1" "${3%/*}" ;; esac
}

# Sets $free (in KB) and $file_system for the file system that contains a path.
read_free_space() {
    free=$(stat -f -c '%a %S %T' -- "$1" 2>/dev/null) || free='0 0 unknown'
    file_system=${free##* }
    free=${free% *}
    free=$((${free% *} * ${free#* } / 1024))
}

# Sets $files to the number of WAL and snapshot files in copies of a data directory and of an external WAL directory.
count_files() { # DIR...
    files=0
    set +f
    for directory in "$@"; do
        for part in "$directory"/*.wal "$directory"/member/wal/* "$directory"/member/snap/*; do
            [ ! -f "$part" ] || files=$((files + 1))
        done
    done
    set -f
}

# Checks just before a stop that there is enough disk space, because a member cannot restart on a full disk. Arguments:
# DATA WAL PURPOSE, where PURPOSE is `start`, `copy`, or empty to skip the check.
check_disk_space() {
    [ -n "$3" ] || return 0
    # The directory was moved or mounted over while the member kept running, so the next start would not find it.
    [ -d "$1/member" ] || refuse missing "the member is running, but $1 no longer contains its data; the member was not stopped"
    for directory in "$1" ${2:+"$2"}; do
        [ -d "$directory" ] || continue
        must_resolve "$directory"
        real=$resolved_path
        # etcd allocates its WAL in 64 MB files, and may need a new one.
        need=65536
        read_free_space "$real/"
        [ "$free" -ge "$need" ] || refuse no-space "$need KB are needed in $real, but only $free KB are free; the member was not stopped"
        [ "$3" = copy ] || continue
        size=$(du -sk -- "$real" 2>/dev/null)
        size=${size%%[!0-9]*}
        # If the directory is its own file system, the copy goes to a different one.
        [ "$(stat -L -c %d -- "$real" "$real/.." 2>/dev/null | sort -u | wc -l)" -eq 1 ] || need=0
        need=$((need + ${size:-0}))
        read_free_space "$real/../"
        [ "$free" -ge "$need" ] || refuse no-space "$need KB are needed next to $real, but only $free KB are free; the member was not stopped"
        # Each copied file needs an inode, and etcd needs a few more. Some file systems have no inode limit and report 0
        # of 0.
        files=$(find "$real" 2>/dev/null | wc -l)
        nodes=$(stat -f -c '%d %c' -- "$real/../" 2>/dev/null)
        [ "${nodes##* }" = 0 ] || [ "${nodes%% *}" -ge "$((files + 16))" ] ||
            refuse no-space "$((files + 16)) inodes are needed next to $real, but only ${nodes%% *} are free; the member was not stopped"
    done
}

# Sets $digest to a digest of the names and contents of all files in the given directories. openssl is five times faster
# than sha256sum, and its output differs only in layout.
digest_of_copy() {
    digest=$(for directory in "$@"; do
        # An unreadable directory must not hash like an empty one.
        (enter_dir "$directory" && {
            find . -type f -exec openssl dgst -sha256 -r -- {} + || find . -type f -exec sha256sum -- {} +
        }) 2>/dev/null | sed 's/^\([0-9a-f]*\) [ *]/\1 /' | sort -k 2
        [ -r "$directory" ] || echo unreadable
    done | sha256sum)
    digest=${digest%% *}
}

# Reports a process. Arguments: PID WANT-DIGEST.
report_process() {
    emit pid "$1"
    emit started "$started"
    read_exe "$1"
    emit exe "$exe"
    emit replaced "$replaced"
    # /proc/PID/exe reads the running binary, even after the file was replaced.
    if [ "$2" = yes ]; then
        digest "/proc/$1/exe"
        emit digest "$digest"
    fi
}
