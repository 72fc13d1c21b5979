# Helpers for the scripts that restore a backup next to a member's data directory.

# Sets $work_dir to the working directory of the restore. Exits if the restored data is already staged.
find_work_dir() { # DATA ID
    data_dir "$1"
    unit_of_data
    work_dir=$unit.quorate-restoring-$2
    [ -d "$unit.quorate-in-$2" ] || return 0
    emit state already
    emit size 0
    emit path "$unit.quorate-in-$2"
    finish ok
}

# Stages the working directory's `data` as UNIT.quorate-in-ID. It gets the owner, mode and label of the data that it
# will replace, or is owned by USER. The data directory is moved last, so its presence means that staging is complete.
stage() { # WAL ID USER
    [ -d "$work_dir/data/member/snap" ] || refuse failed "$work_dir/data has no member/snap directory"
    [ -d "$work_dir/data/member/wal" ] || refuse failed "$work_dir/data has no member/wal directory"
    locate_wal "$1"
    if [ -n "$unit" ]; then
        part=$unit.part.quorate-in-$2
        rm -rf -- "$part" "$unit.quorate-in-$2"
        output=$(mv -- "$work_dir/data/member/wal" "$part" 2>&1) || refuse_failed "moving the WAL to $part" "$output"
        put "$part" "$unit" "$3"
    fi
    unit_of_data
    [ -n "$inner" ] || carry_over_files
    if [ "${wal_inside:-member/wal}" != member/wal ]; then
        part=$work_dir/data/$wal_inside
        output=$({ rm -rf -- "$part" && mkdir -p -- "${part%/*}" && mv -- "$work_dir/data/member/wal" "$part"; } 2>&1) ||
            refuse_failed "moving the WAL to $part" "$output"
    fi
    emit size "$(du -sk -- "$work_dir/data" | awk '{ print $1 + 0; exit }')"
    put "$work_dir/data$inner" "$unit" "$3"
    rm -rf -- "$work_dir"
    emit path "$unit.quorate-in-$2"
    emit state restored
}

# Other files in the data directory, such as a config file, are carried over because the member may need them. This is
# the size limit in KB.
max_carry_kb=262144
carry_over_files() {
    [ -d "$unit" ] || return 0
    set +f
    for other in "$unit"/* "$unit"/.[!.]*; do
        case ${other##*/} in
            member | lost+found | "$wal_inside") continue ;;
        esac
        [ -e "$other" ] || [ -L "$other" ] || continue
        if [ "$(du -sk -- "$other" | awk '{ print $1 + 0; exit }')" -gt "$max_carry_kb" ]; then
            emit left "${other##*/}"
            continue
        fi
        output=$(cp -a -- "$other" "$work_dir/data/" 2>&1) || refuse_failed "copying $other" "$output"
    done
    set -f
}

put() { # DIR REFERENCE USER
    mode=700
    owner=
    if [ -d "$2" ]; then
        owner=$(stat -c %u:%g -- "$2")
        mode=$(stat -c %a -- "$2")
    elif [ -n "$3" ]; then
        owner=$3:
    elif [ -d "$real" ]; then
        # A new WAL directory gets the owner of the data directory.
        owner=$(stat -c %u:%g -- "$real")
    fi
    if [ -n "$owner" ] && [ "$(stat -c %u:%g -- "$1")" != "$owner" ]; then
        output=$(set_owner -R -- "$owner" "$1" 2>&1) || refuse_failed "changing the owner of $1 to $owner" "$output"
    fi
    output=$(chmod -- "$mode" "$1" 2>&1) || refuse_failed "setting the mode of $1" "$output"
    if has_selinux && [ ! -d "$2" ]; then
        chcon -R -- "$(PATH=$PATH:/usr/sbin matchpathcon -m dir -n "$2")" "$1" 2>/dev/null
    elif has_selinux; then
        output=$(chcon -R --reference="$2" -- "$1" 2>&1) || refuse_failed "copying the SELinux label of $2 to $1" "$output"
    fi
    # Replacement data must be durable before it is used.
    sync -f -- "$1" 2>/dev/null || sync
    output=$(mv -- "$1" "$unit.quorate-in-$id" 2>&1) || refuse_failed "renaming $1" "$output"
}
