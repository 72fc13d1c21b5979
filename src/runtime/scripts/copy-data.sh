# Copies a stopped member's data to a sibling directory. Arguments: DATA WAL SUFFIX MARKER.
#
# The copy gets its final name only when it is complete. MARKER is a short JSON text that is stored next to the copy,
# never in it.
main() {
    data=$1 wal=$2 suffix=$3 marker=$4
    must_resolve_dir "$data"
    real=$resolved_path
    [ -d "$real/member" ] || refuse missing "$data has no member subdirectory, so etcd has never run there"
    real_wal=
    if [ -n "$wal" ]; then
        must_resolve_dir "$wal"
        real_wal=$resolved_path
        case $real_wal/ in
            "$real"/*) real_wal= ;;
        esac
    fi
    now
    start_time=$now
    # The copy preserves links, so their targets would be missing from it.
    links=$(find "$real" ${real_wal:+"$real_wal"} -type l 2>/dev/null)
    [ -z "$links" ] || refuse link-inside "$links"
    copied=no
    size=0
    copy "$real" "$suffix"
    [ -z "$real_wal" ] || copy "$real_wal" "$suffix"
    # Check after copying, to also catch a process that opened the data meanwhile. A copy of data in use is
    # inconsistent.
    if is_busy "$real" "$real_wal"; then
        describe_holder
        remove_tree "$real.quorate-$suffix" "$real.quorate-$suffix.json"
        [ -z "$real_wal" ] || remove_tree "$real_wal.quorate-$suffix"
        refuse busy "$holder_name has open files under $real"
    fi
    mark_point
    now
    emit took "$((now - start_time))"
    emit copied "$copied"
    emit path "$real.quorate-$suffix"
    [ -z "$real_wal" ] || emit wal-path "$real_wal.quorate-$suffix"
    emit size "$size"
    finish ok
}

# Lists the name, size and time of every file, to check whether a copy still matches the original. busybox cp preserves
# only whole seconds, so there the listings never match and the data is copied again.
listing() {
    (enter_dir "$1" && find . -type f -exec stat -c '%n %s %y' -- {} + 2>/dev/null | sort)
}

copy() { # DIR SUFFIX
    target=$1.quorate-$2
    part=$1.part.quorate-$2
    remove_tree "$part"
    need=$(du -sk -- "$1")
    need=${need%%[!0-9]*}
    size=$((size + need))
    if [ -d "$target" ]; then
        [ "$(listing "$1")" != "$(listing "$target")" ] || return 0
        # This run made the copy at an earlier stop, and the member has run since.
        must "renaming the outdated $target" rename_path "$target" "$part"
        must "removing the outdated $target" remove_tree "$part"
    fi
    [ ! -e "$target" ] || refuse exists "$target"
    output=$(copy_updating "$1" "$part" 2>&1) || {
        remove_tree "$part"
        read_free_space "${1%/*}/"
        [ "$need" -lt "$free" ] || refuse no-space "a copy of $1 needs $need KB, but only $free KB are free next to it"
        refuse_failed "copying $1 to $part" "$output"
    }
    output=$(rename_path "$part" "$target" 2>&1) || {
        remove_tree "$part"
        refuse_failed "renaming $part" "$output"
    }
    copied=yes
}

# Uses what `copy-ahead` has copied, if anything.
copy_updating() { # FROM TO
    ahead=
    if [ -d "$2-ahead" ] && pin_private_dir 6 "$2-ahead" 2>/dev/null; then ahead=$pinned; fi
    read_free_space "${1%/*}/"
    if [ -n "$ahead" ] || [ "$need" -lt "$free" ]; then copy_tree "$1" "$2" copy_quickly; else copy_tree "$1" "$2" copy_by_reflink; fi
    status=$?
    remove_tree "$2-ahead"
    return "$status"
}

copy_quickly() { # NAME...
    newest=
    for name in "$@"; do
        case $name in *.wal) newest=$name ;; esac
    done
    for name in "$@"; do
        shift
        take_shortcut "$name" 2>/dev/null || set -- "$@" "$name"
    done
    [ $# = 0 ] || copy_entries "$@"
}

# Fails if a file must be copied in the usual way. The WAL files that etcd had already closed are taken as they were copied ahead,
# and the database after patching it.
take_shortcut() { # NAME
    case $tree/$1 in
        */"$newest") copy_past_cache "$1" ;;
        *.wal)
            [ -n "$ahead" ] && [ "$(stat -c '%s %y' -- "$pinned_tree/$1")" = "$(stat -c '%s %y' -- "$ahead/$1")" ] &&
                rename_path "$ahead/$1" "./$1"
            ;;
        "$real/member/snap/db")
            [ -n "$ahead" ] && pin 5 "$tree/db" && patch_file "$pinned" "$ahead/db" && copy_access "$pinned" "$ahead/db" &&
                rename_path "$ahead/db" ./db
            ;;
        *) return 1 ;;
    esac
}

# Makes a sparse copy of the newest WAL file with direct I/O. Filling the page cache with preallocated zeros would take longer than
# everything else that happens while the member is down. Fails on file systems that may support reflinks, and if dd lacks the options.
# check-scripts: the original is pinned, and the copy is private
copy_past_cache() { # NAME
    case $file_system in
        ext* | overlay*) ;;
        *) return 1 ;;
    esac
    pin 5 "$tree/$1" && dd if="$pinned" of="./$1" iflag=direct conv=sparse bs=1M status=none && copy_access "$pinned" "./$1"
}

mark_point() {
    file=$real.quorate-$suffix.json
    count_files "$real.quorate-$suffix" ${real_wal:+"$real_wal.quorate-$suffix"}
    marker="${marker%\}},\"files\":$files}"
    [ "$copied" = yes ] || [ ! -f "$file" ] || return 0
    # It is synced with the copy, once the member is up again.
    must "writing $file" stage_file "$file.part" 600 print_line "$marker"
    must "writing $file" rename_path "$file.part" "$file"
}
