# Reports data directories, their disks and their rollback points.

# Sets $near to the nearest existing ancestor, to measure the free space for a path that does not exist yet.
nearest() {
    near=$1
    while [ ! -e "$near" ]; do
        near=${near%/*}
        [ -n "$near" ] || near=/
    done
}

report_space() { # PATH DEVICE [KEY]; DEVICE is empty if unknown
    near=$1 device=$2
    if [ -z "$device" ]; then
        nearest "$1"
        device=$(stat -L -c '%d' "$near" 2>/dev/null)
    fi
    # Query each file system only once.
    case $nl$spaces in
        *"$nl$device:"*)
            space=${spaces#*"$nl$device:"}
            case $spaces in "$device:"*) space=${spaces#"$device:"} ;; esac
            space=${space%%"$nl"*}
            ;;
        *)
            space=$(stat -f -c '%a %S %T' "$near" 2>/dev/null)
            [ -z "$device" ] || spaces=$spaces$device:$space$nl
            ;;
    esac
    emit "${3:-space}" "$space $device"
}

# Reports the rollback points next to a data directory, and the marker file that exists while its data is being
# replaced.
report_points() {
    if [ -f "$1.quorate-replacing" ]; then
        read_file "$1.quorate-replacing" | encode replacing
        [ -e "$1/member/quorate-put-in-place" ] || emit not-put-in-place
        # A member that was started since then has written to its WAL or its database.
        set +f
        for part in "$1"/*.wal "$1"/*/*.wal "$1"/member/wal/* "$1"/member/snap/*; do
            # shellcheck disable=SC3013
            if [ -f "$part" ] && [ "$part" -nt "$1.quorate-replacing" ]; then
                emit ran-since
                break
            fi
        done
    fi
    set +f
    points=
    for file in "$1".quorate-*; do
        case $file in
            "$1".quorate-in-*) [ ! -d "$file" ] || emit laid-ready "${file##*.quorate-in-}" ;;
            "$1".quorate-replaced-*) emit aside "${file##*.quorate-replaced-}" ;;
            "$1".quorate-moved-*) ;;
            *) [ ! -d "$file" ] || points=$file$nl$points ;;
        esac
    done
    for file in "$1"/member.quorate-replaced-*; do
        [ ! -d "$file" ] || emit aside "${file##*.quorate-replaced-}"
    done
    for file in "$1"/member.quorate-in-*; do
        [ ! -d "$file" ] || emit laid-ready "${file##*.quorate-in-}"
    done
    set -f
    count=0 markers=
    # Newest first, by name.
    for file in $points; do
        count=$((count + 1))
        [ "$count" -le 16 ] || break
        markers=$markers$file.json$nl
    done
    [ -n "$markers" ] || return 0
    # Each marker file is one short line.
    # shellcheck disable=SC2086 # a list of lines, split on purpose
    sizes=$(stat -L -c '%s %n' $markers 2>/dev/null)
    for file in $markers; do
        marker=$file file=${file%.json}
        emit point "$file"
        changed='' files=0
        set +f
        for part in "$file"/*.wal "$file"/member/wal/* "$file"/member/snap/*; do
            [ -f "$part" ] || continue
            files=$((files + 1))
            [ -z "$changed" ] || continue
            # A member has run on this copy, so it no longer matches that point in time. Every supported shell has -nt.
            # shellcheck disable=SC3013
            if [ "$part" -nt "$marker" ]; then changed=yes; fi
        done
        set -f
        emit point-files "$files"
        for line in $sizes; do
            [ "${line#* }" = "$marker" ] || continue
            text=
            if [ "${line%% *}" -le 4096 ]; then text=$(from_file "$marker" head -n 1 2>/dev/null); fi
            emit_text point-note "$text"
            [ -z "$changed" ] || emit point-changed
            break
        done
    done
}

# Reports the marker file that says whose member a data directory is. It is one line.
report_marker() { # FILE
    [ -f "$1" ] || return 0
    read_file "$1" | encode marker
}

# Sets $log to the last WAL file, and $logs to their number.
find_logs() { # DATA
    set +f
    log='' logs=0
    for file in "$1"/*.wal "$1"/member/wal/*.wal; do
        [ -f "$file" ] || continue
        log=$file
        logs=$((logs + 1))
    done
    set -f
}

# The WAL lists the initial members with their peer URLs in JSON from the start, but has client URLs only once there was
# a leader.
has_had_leader() {
    [ -n "$newest" ] || [ "$logs" -gt 1 ] || from_file "$log" head -c 1048576 2>/dev/null | grep -aqE 'clientURLs|[^"]https?://'
}

# Reports the head of the WAL, which identifies its member when that member is not running, and whether the cluster has
# ever served.
report_log_head() {
    find_logs "$1"
    [ -n "$log" ] || return 0
    from_file "$log" head -c 512 2>/dev/null | encode log-head
    # The latest cluster version, if the etcd that wrote it recorded it as a v2 store request. A WAL is mostly
    # preallocated zeros, and treating them as line ends (-z) is ten times faster.
    set +f
    ends=$(for file in "$1"/*.wal "$1"/member/wal/*.wal; do
        [ ! -f "$file" ] || from_file "$file" grep -aozE '/0/version".[0-9]+[.][0-9]+'
    done 2>/dev/null | tr '\0' '\n' | tail -n 1)
    set -f
    [ -z "$ends" ] || emit log-ends "${ends##*[!0-9.]}"
    if has_had_leader; then emit has-served; fi
}

# Reports a WAL that has only the initial members.
report_blank_log() {
    find_logs "$1"
    [ ! -r "$log" ] || has_had_leader || emit blank-log
}

# Reports v2 keys whose names start with _, which no listing shows. $1 has one such path per line.
report_hidden() {
    for line in $1; do emit v2-hidden "${line#*/1}"; done
}

# The first cluster version is near the start of the first WAL file. etcd 3.x preallocates that file, and reading the rest
# of it would take longer than the rest of the probe. v2-left.sh does that where a plan depends on it.
report_first_log() { # FILE
    words=
    for line in $(from_file "$1" head -c 1048576 2>/dev/null | grep -aozE '/0/version".[0-9]+[.][0-9]+|(PUT|POST).{2,3}/1/([^"/]+/)*_[^"/]+' |
        tr '\0' '\n' | awk '!seen[$0]++ { print; if (++count == 65) exit }'); do
        case $line in
            /0/*) begins=${begins:-$line} ;;
            *) words=$words$line$nl ;;
        esac
    done
    report_hidden "$words"
}

# Reports what the newest raft snapshot contains, or else the start of the WAL.
report_contents() { # DATA
    begins=
    if [ -n "$newest" ]; then
        # User keys of the v2 store are under /1, and its users and roles are under /2.
        if from_file "$newest" grep -aqE '"Path":"/(1|2/users|2/roles)/' 2>/dev/null; then
            emit snap-v2-keys
            report_hidden "$(from_file "$newest" grep -aoE '"Path":"/1/([^"/]+/)*_[^"/]+' 2>/dev/null | sort -u | head -n 64)"
        fi
        # The snapshot contains the v2 store as JSON, starting with etcd's own keys.
        begins=$(from_file "$newest" head -c 1048576 2>/dev/null | grep -aoE '"/0/version"[^{}]*"Value":"[0-9]+[.][0-9]+' | head -n 1)
    else
        report_first_log "$1/member/wal/0000000000000000-0000000000000000.wal"
    fi
    [ -z "$begins" ] || emit log-begins "${begins##*[!0-9.]}"
}

# Reports a mount point that /etc/fstab lists for this directory but that is not mounted, so its data is not visible.
report_unmounted() { # PATH
    place=$(FOLDER=$1/ awk 'NR == FNR { mounted[$5]; next }
        $2 ~ /^\/./ && $1 !~ /^#/ && !($2 in mounted) && index(ENVIRON["FOLDER"], $2 "/") == 1 { print $2; exit }' \
        /proc/self/mountinfo /etc/fstab 2>/dev/null)
    [ -z "$place" ] || emit unmounted "$place"
}

# Reports member data beside or inside a directory that has none, because a mistyped path is more common than lost data.
report_data_nearby() { # PATH
    set +f
    for file in "${1%/*}"/*/member/wal "$1"/*/member/wal; do
        case $file in *.quorate* | "$1/member/wal") continue ;; esac
        written=$(TZ=UTC stat -c %y "$file"/*.wal 2>/dev/null | sort | tail -n 1)
        [ -z "$written" ] || emit profile data-nearby "${written%%.*}|${file%/member/wal}"
    done
    set -f
}

# Uses the mount table, because a bind mount can have the same device as its parent directory.
is_mount_point() { # PATH, with links resolved
    WANTED=$1 awk '{ gsub(/\\040/, " ", $5) } $5 == ENVIRON["WANTED"] { found = 1; exit } END { exit !found }' /proc/self/mountinfo 2>/dev/null
}

# A process keeps the files that it has open, but its next start must be allowed to write to them.
report_unwritable() { # DIRECTORY
    for file in $(find "$1/member" -maxdepth 2 '(' -type d -o -name db -o -name '*.wal' ')' '(' ! -user "$account" -o ! -perm -200 ')' 2>/dev/null | head -n 8); do
        denied -w "$file" || continue
        emit unwritable "$account $(stat -c '%U %a' "$file" 2>/dev/null)" "$file"
        break
    done
}

report_data() {
    emit data "$1"
    # One stat call covers the directory, its database and its WAL files.
    set +f
    facts=$(stat -L -c '%d|%a %u %U|%s %d:%i|%n' "$1" "$1/.." "$1/member/snap/db" "$1"/member/wal/*.wal "$1"/*.wal 2>/dev/null)
    set -f
    directory='' above='' db='' log_size=0 has_log='' inodes=''
    for line in $facts; do
        size=${line#*|*|}
        size=${size%%|*}
        inodes="$inodes ${size#* }" size=${size%% *}
        case ${line#*|*|*|} in
            "$1") directory=$line ;;
            "$1/..") above=${line%%|*} ;;
            "$1/member/snap/db") db=$size ;;
            # etcd 3.x preallocates WAL files at this size, so the size does not show how much was written.
            *)
                has_log=yes
                [ "$size" = 64000000 ] || log_size=$((log_size + size))
                ;;
        esac
    done
    [ -d "$1" ] || directory=
    report_space "$1" "${directory%%|*}"
    # Copies go next to the data directory, which means another file system if the directory has its own.
    [ -z "$directory" ] || [ "${above:-${directory%%|*}}" = "${directory%%|*}" ] || report_space "$1/.." "$above" space-beside
    # Quorate keeps copies and marker files next to the link's target. They may exist even when the data does not.
    if cd -P -- "$1" 2>/dev/null; then real=$PWD; else real=$(readlink -f "$1" 2>/dev/null); fi
    cd / || return 0
    report_points "${real:-$1}"
    report_marker "${real:-$1}.quorate.json"
    # A directory that this account cannot search looks empty.
    nearest "$1/member/wal"
    [ ! -d "$near" ] || [ -x "$near" ] || emit hidden
    [ -n "$has_log" ] || report_unmounted "$1/member/wal"
    [ -n "$has_log" ] || report_data_nearby "$1"
    [ -d "$1" ] || return 0
    directory=${directory#*|}
    emit folder "${directory%%|*}"
    [ ! -d "$1/member" ] || emit has-member
    [ -z "$has_log" ] || emit has-log
    for file in "$1/fixtures/client/cert.pem" "$1/fixtures/peer/cert.pem"; do
        [ ! -f "$file" ] || want cert "$file"
    done
    emit inodes "${inodes# }"
    [ -z "$db" ] || emit db "$db"
    [ -z "$running" ] || [ "${account:-root}" = root ] || report_unwritable "$1"
    set +f
    newest='' before=''
    for file in "$1"/member/snap/*.snap; do
        [ ! -f "$file" ] || { before=$newest; newest=$file; }
    done
    set -f
    if [ -n "$newest" ]; then
        size=$(stat -c %s "$newest" "${before:-$newest}" 2>/dev/null)
        # etcd 2.x writes the snapshot in place. During the write, the previous one is a better estimate of the final
        # size.
        whole=${size#*"$nl"}
        size=${size%%"$nl"*}
        [ "${size:-0}" -ge "${whole:-0}" ] || size=$whole
        emit snap "$size" "${newest##*/}"
        # It has raft's voters. Only v2 keys make it larger than this, and the versions that keep stale voters have none.
        [ -z "$db" ] || [ "${size:-0}" -gt 524288 ] || from_file "$newest" encode snap-file 2>/dev/null
    elif [ "$log_size" != 0 ]; then
        # Without a snapshot the WAL is complete, so it contains the whole v2 store.
        emit log-size "$log_size"
    fi
    if [ -z "$brief" ] || [ -z "$running" ]; then
        ! is_mount_point "${real:-$1}" || emit mount-point
        report_contents "$1"
        report_blank_log "$1"
    fi
    case $running in
        '' | unready*) is_used_by_container "$1" || report_log_head "$1" ;;
    esac
    measured=$measured$1$nl
}
