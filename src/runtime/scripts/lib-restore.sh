# Helpers for the scripts that restore a backup next to a member's data directory.

# Sets $work_dir to the working directory of the restore, and $work to its pinned name. Exits if the restored data is already
# staged.
find_work_dir() { # DATA ID
    data_dir "$1"
    unit_of_data
    work_dir=$unit.quorate-restoring-$2
    if [ ! -d "$unit.quorate-in-$2" ]; then
        [ -d "$work_dir" ] || refuse missing "$work_dir does not exist"
        pin_private_dir 6 "$work_dir" || refuse failed "$work_dir was replaced by another account"
        work=$pinned
        return 0
    fi
    emit state already
    emit size 0
    emit path "$unit.quorate-in-$2"
    finish ok
}

# Stages the working directory's `data` as UNIT.quorate-in-ID. It gets the owner, mode and label of the data that it
# will replace, unless there is none that USER can write. The data directory is moved last, so its presence means that staging is complete.
stage() { # WAL ID USER
    [ -d "$work/data/member/snap" ] || refuse failed "$work_dir/data has no member/snap directory"
    [ -d "$work/data/member/wal" ] || refuse failed "$work_dir/data has no member/wal directory"
    locate_wal "$1"
    [ -z "$unit" ] || stage_wal "$2" "$3"
    unit_of_data
    if [ "${wal_inside:-member/wal}" != member/wal ]; then
        part=$work/data/$wal_inside
        remove_tree "$part"
        must "creating the parent of $wal_inside" make_dir "${part%/*}" 700
        must "moving the WAL to $wal_inside" rename_path "$work/data/member/wal" "$part"
    fi
    adopt_access "$work/data$inner" "$unit" "$3"
    # Only now, because these files keep their own owners.
    [ -n "$inner" ] || carry_over_files "$work/data"
    emit size "$(du -sk -- "$work/data" | awk '{ print $1 + 0; exit }')"
    place "$work/data$inner" "$2"
    remove_tree "$work_dir"
    emit path "$unit.quorate-in-$2"
    emit state restored
}

# The WAL directory may be on another disk.
stage_wal() { # ID USER
    part=$unit.part.quorate-in-$1
    remove_tree "$part" "$unit.quorate-in-$1"
    adopt_access "$work/data/member/wal" "$unit" "$2"
    must "copying the WAL to $part" copy_tree "$work/data/member/wal" "$part"
    remove_tree "$work/data/member/wal"
    place "$part" "$1"
}

# check-scripts: DIR is inside the private working directory
adopt_access() { # DIR REFERENCE USER
    mode=700
    owner=
    if [ -d "$2" ] && { [ -z "$3" ] || is_writable_by "$3" "$2"; }; then
        owner=$(stat -c %u:%g -- "$2")
        mode=$(stat -c %a -- "$2")
    elif [ -n "$3" ]; then
        # A number may have no account, and so no group.
        case $3 in *[!0-9]*) owner=$3: ;; *) owner=$3 ;; esac
    elif [ -d "$real" ]; then
        # A new WAL directory gets the owner of the data directory.
        owner=$(stat -c %u:%g -- "$real")
    fi
    if [ -n "$owner" ] && [ "$(stat -c %u:%g -- "$1")" != "$owner" ]; then
        # In a pod, fsGroup opens a directory of root's to the member, whose account cannot give files away and has no need to.
        output=$(chown -hR -- "$owner" "$1" 2>&1) || { [ -n "${QUORATE_HELPER:-}" ] && [ "$(id -u)" != 0 ]; } ||
            refuse_failed "changing the owner of the restored data to $owner" "$output"
    fi
    must 'setting the mode of the restored data' chmod -- "$mode" "$1"
    if has_selinux && [ ! -d "$2" ]; then
        chcon -R -- "$(PATH=$PATH:/usr/sbin matchpathcon -m dir -n "$2")" "$1" 2>/dev/null
    elif has_selinux; then
        must "copying the SELinux label of $2" chcon -R --reference="$2" -- "$1"
    fi
}

place() { # DIR ID
    # Replacement data must be durable before it is used.
    sync -f -- "$1/" 2>/dev/null || sync
    must "creating $unit.quorate-in-$2" rename_path "$1" "$unit.quorate-in-$2"
}
