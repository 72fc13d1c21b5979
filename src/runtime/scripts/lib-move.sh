# Shared by the scripts that move a member's data or its WAL. `facts/data_move.rs` explains their order. The first arguments:
#
#   RECORD     the file that records the move
#   PART       `data` or `wal`
#   FROM TO    the two directories
#   INNER-WAL  if not empty, a WAL directory that goes along with the data, relative to it
#   UNIT       the member's unit, if it has one
record=$1 part=$2 inner_wal=$5 unit=$6
from=$(readlink -m -- "$3" 2>/dev/null) || from=$3
to=$(readlink -m -- "$4" 2>/dev/null) || to=$4
shift 6
# Its time is when the copy was complete. A file that is newer was written by etcd.
placed=${record%.json}.placed

must() { # ACTION COMMAND...
    action=$1
    shift
    output=$("$@" 2>&1) || refuse_failed "$action" "$output"
}

make_public_directory() (umask 022 && mkdir -p -- "$1")

# The script of a controller that has died may still be copying.
lock_move() {
    must "creating ${record%/*}" make_public_directory "${record%/*}"
    command -v flock >/dev/null 2>&1 || return 0
    exec 9>>"${record%.json}.lock"
    flock 9
}

# Calls a function with each directory that etcd writes to, as a suffix of FROM and TO.
for_each_directory() { # FUNCTION
    if [ "$part" = wal ]; then
        "$1" ''
        return
    fi
    [ -z "$inner_wal" ] || "$1" "/$inner_wal"
    "$1" /member
}

# Lists etcd's files in FROM or TO that pass the tests of find.
files_in() { # DIR TEST...
    side=$1
    shift
    if [ "$part" = wal ]; then
        find "$side" -maxdepth 1 -name '*.wal' "$@"
    else
        find "$side/member" ${inner_wal:+"$side/$inner_wal"} -type f "$@"
    fi 2>/dev/null
}

has_data() { [ -n "$(files_in "$1")" ]; }

was_written() { [ -f "$placed" ] && [ -n "$(files_in "$1" -newer "$placed")" ]; }

refuse_if_in_use() { # DIR
    if [ "$part" = wal ]; then refuse_if_busy "$1" "$1"; else refuse_if_busy "$1" "${inner_wal:+$1/$inner_wal}"; fi
}

require_mount() { # MOUNT-POINT
    entry=$(mount_of "$to")
    [ "${entry#* * }" = "$1" ] || refuse missing "$to is no longer on the file system at $1, as it was when the plan was made"
}

# Any account may read it, as drift checks do.
write_record() { # TEXT
    umask 022
    write_marker "$record" "$1"
    umask 077
}

# Creates a directory unless it exists, and gives it the owner, mode, ACL and label of another.
make_like() { # MODEL DIR
    mkdir -p -- "$2" && chown -- "$(stat -c %u:%g -- "$1")" "$2" && chmod -- "$(stat -c %a -- "$1")" "$2" || return
    case $(ls -ld -- "$1") in
        ??????????+*) ! command -v setfacl >/dev/null 2>&1 || getfacl -pn -- "$1" | setfacl --set-file=- -- "$2" || return ;;
    esac
    # A file system that is mounted with one context for all files refuses this.
    ! has_selinux || chcon --reference="$1" -- "$2" 2>/dev/null
    return 0
}

reload_systemd() { must 'systemctl daemon-reload' with_timeout 60 systemctl daemon-reload; }
