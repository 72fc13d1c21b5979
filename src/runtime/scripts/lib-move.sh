# Shared by the scripts that move a member's data or its WAL. `facts/data_move.rs` explains their order. The first arguments:
#
#   RECORD     the file that records the move
#   PART       `data` or `wal`
#   FROM TO    the two directories
#   INNER-WAL  if not empty, a WAL directory that goes along with the data, relative to it
#   UNIT       the member's unit, if it has one
record=$1 part=$2 inner_wal=$5 unit=$6
must_resolve "$3"
from=$resolved_path
must_resolve "$4"
to=$resolved_path
shift 6
# Its time is when the copy was complete. A file that is newer was written by etcd.
placed=${record%.json}.placed

# The script of a controller that has died may still be copying.
lock_move() {
    must "creating ${record%/*}" make_dir "${record%/*}"
    command -v flock >/dev/null 2>&1 || return 0
    [ -f "${record%.json}.lock" ] || must "creating ${record%.json}.lock" stage_file "${record%.json}.lock" 600 true
    pin 9 "${record%.json}.lock" || refuse failed "cannot open ${record%.json}.lock"
    exec 9<"$pinned"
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
    write_marker "$record" "$1" 644
}

# Creates a directory unless it exists, and gives it the owner, mode, ACL and label of another.
make_like() { # MODEL DIR
    make_dir "$2" 700 && set_access "$2" "$1"
}

reload_systemd() { must 'systemctl daemon-reload' with_timeout 60 systemctl daemon-reload; }
