# Helpers for the scripts that replace a member's data. `plan/model/replace.rs` describes the names next to the data
# directory.

# Sets $real to the data directory with links resolved, even if it is currently missing, and $marker to the path of its
# marker file.
data_dir() { # DATA
    resolve_in_parent "$1"
    real=$resolved_path
    marker=$real.quorate-replacing
}

resolve_in_parent() { # PATH
    [ -d "${1%/*}/" ] || refuse missing "the parent directory of $1 does not exist"
    must_resolve "$1"
}

is_mount_point() { # PATH
    WANTED=$1 awk '{ gsub(/\\040/, " ", $5); if ($5 == ENVIRON["WANTED"]) { found = 1; exit } } END { exit !found }' /proc/self/mountinfo 2>/dev/null
}

# Prints the type, the device and the mount point of the file system that has a path without links.
mount_of() { # PATH
    WANTED=$1/ awk '{ point = $5; gsub(/\\040/, " ", point) }
        (point == "/" || index(ENVIRON["WANTED"], point "/") == 1) && length(point) >= longest {
            longest = length(point)
            for (i = 7; i < NF; i++) if ($i == "-") found = $(i + 1) " " $(i + 2) " " point
        }
        END { print found ? found : "unknown unknown /" }' /proc/self/mountinfo
}

# Succeeds if a disk is mounted at or below the path.
has_mount() { # PATH
    WANTED=$1/ awk '{ gsub(/\\040/, " ", $5) } index($5 "/", ENVIRON["WANTED"]) == 1 { found = 1 } END { exit !found }' /proc/self/mountinfo 2>/dev/null
}

# Sets $unit to the directory that gets renamed. That is the data directory or, if it is or has a mount point, its `member`
# subdirectory, which has all of etcd's files. Sets $inner to the matching subpath in a copy.
unit_of_data() {
    unit=$real
    inner=
    if has_mount "$real"; then
        unit=$real/member
        inner=/member
    fi
}

# Does the same for a WAL directory that does not move with the data. Sets $unit to empty if there is none.
unit_of_wal() { # WAL
    locate_wal "$1"
    [ -z "$wal_disk" ] || refuse failed "$wal_disk is a mount point, so its contents cannot be moved aside with a single rename"
}

# Like unit_of_wal, but accepts a mount point, for which it sets $wal_disk. $unit is then a name on that disk. For a WAL that moves
# with the data, $wal_inside is its path below the data directory.
locate_wal() { # WAL
    unit='' inner='' wal_disk='' wal_inside=''
    [ -n "$1" ] || return 0
    if [ ! -d "${1%/*}/" ]; then
        # The data directory is missing between two renames, and on a new host.
        case $1 in "$real"/*) wal_inside=${1#"$real"/} && return 0 ;; esac
    fi
    resolve_in_parent "$1"
    unit=$resolved_path
    case $unit/ in
        "$real"/member/*) wal_inside=${unit#"$real"/} ;;
        "$real"/*) has_mount "$real" || wal_inside=${unit#"$real"/} ;;
    esac
    if [ -n "$wal_inside" ]; then
        unit=
    elif is_mount_point "$unit"; then
        wal_disk=$unit unit=$unit/files
    fi
}

# Sets $member_dir and $log_dir for a member's data, or with a SUFFIX for the data that is staged or was moved aside under that name.
locate_data() { # DATA WAL SUFFIX
    data_dir "$1"
    locate_wal "$2"
    log_dir=${unit:+$unit$3}
    [ -n "$3" ] || log_dir=${wal_disk:-$log_dir}
    unit_of_data
    member_dir=$unit$3
    [ -n "$inner" ] || member_dir=$member_dir/member
    [ -z "$log_dir" ] || return 0
    case $wal_inside in
        '') log_dir=$member_dir/wal ;;
        member/*) log_dir=$member_dir/${wal_inside#member/} ;;
        *) log_dir=$unit$3/$wal_inside ;;
    esac
}

refuse_if_busy() { # DATA WAL
    if is_busy "$@"; then
        describe_holder
        refuse busy "$holder_name has open files under $1"
    fi
}
