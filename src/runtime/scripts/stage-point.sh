# Stages a copy of a rollback point next to the data that it will replace. Arguments: DATA WAL ID POINT POINT-WAL.
#
# Neither the running member nor the point is changed. The copy gets its final name once it is complete and synced.
main() {
    data=$1 wal=$2 id=$3 point=$4 point_wal=$5
    data_dir "$data"
    [ -d "$point/member" ] || refuse missing "the rollback point $point does not exist or has no member subdirectory"
    refuse_if_changed
    size=0
    copied=no
    locate_wal "$wal"
    unit_of_data
    remove_stale_copies
    if [ -n "$inner" ]; then stage "$point$inner"; else stage "$point" with_todays_files; fi
    unit_of_wal "$wal"
    if [ -n "$unit" ]; then
        [ -d "$point_wal" ] || refuse missing "the rollback point has no copy of the WAL directory $wal"
        remove_stale_copies
        stage "$point_wal"
    fi
    if is_busy "$point" "$point_wal"; then
        describe_holder
        refuse busy "$holder_name has open files in the rollback point $point"
    fi
    emit copied "$copied"
    emit size "$size"
    finish ok
}

# Refuses a point that has changed, for example because a member ran on it.
refuse_if_changed() {
    newer=$(find "$point" ${point_wal:+"$point_wal"} -type f -newer "$point.json" 2>/dev/null | head -n 1)
    [ -z "$newer" ] || refuse changed "$newer was modified after the rollback point was taken"
    [ -f "$point.json" ] || refuse missing "$point.json, the marker file of the rollback point, does not exist"
    # A deletion leaves no newer file, so count the files too. Without its WAL, a member would start a new cluster.
    recorded_files=$(from_file "$point.json" sed -n 's/.*"files":\([0-9][0-9]*\).*/\1/p' | head -n 1)
    count_files "$point" ${point_wal:+"$point_wal"}
    [ -z "$recorded_files" ] || [ "$recorded_files" = "$files" ] || refuse changed "$point has $files WAL and snapshot files, but had $recorded_files when it was taken"
    # Detect disk corruption now. Otherwise a member would discover it when all members are stopped.
    was=$(from_file "$point.json" sed -n 's/.*"sha256":"\([0-9a-f]*\)".*/\1/p' | head -n 1)
    [ -n "$was" ] || return 0
    digest_of_copy "$point" ${point_wal:+"$point_wal"}
    [ "$was" = "$digest" ] || refuse changed "the files in $point have been modified or corrupted since it was taken"
}

# Removes copies that were staged by runs that ended before using them. They only take up disk space.
remove_stale_copies() {
    [ ! -e "$marker" ] || return 0
    set +f
    for other in "$unit".quorate-in-* "$unit".part.quorate-in-*; do
        [ ! -d "$other" ] || [ "$other" = "$unit.quorate-in-$id" ] || remove_tree "$other"
    done
    set -f
}

# The point also has the other files of the data directory as they were, perhaps with a CA that has been retired since. A member
# that has lost its whole directory keeps those, because it could not start otherwise.
with_todays_files() { # COPY
    [ -n "$(ls -A -- "$unit" 2>/dev/null)" ] || return 0
    set +f
    remove_other_files "$1" ''
    set -f
    carry_over_files "$1"
}

remove_other_files() { # COPY PREFIX
    for old in "$1/$2"* "$1/$2".[!.]*; do
        relative=${old#"$1"/}
        case $wal_inside in
            "$relative") ;;
            "$relative"/*) [ "$relative" = member ] || remove_other_files "$1" "$relative/" ;;
            *) [ "$relative" = member ] || must "removing $old" remove_tree "$old" ;;
        esac
    done
}

stage() { # FROM [FUNCTION that completes the copy]
    target=$unit.quorate-in-$id
    part=$unit.part.quorate-in-$id
    need=$(du -sk -- "$1" | awk '{ print $1 + 0; exit }')
    size=$((size + need))
    [ ! -d "$target" ] || return 0
    remove_tree "$part"
    free=$(df -Pk -- "${unit%/*}/" | awk 'NR == 2 { print $4 + 0 }')
    copier=copy_entries
    [ "$need" -lt "${free:-0}" ] || copier=copy_by_reflink
    output=$(copy_tree "$1" "$part" "$copier" 2>&1) || {
        remove_tree "$part"
        [ "$copier" = copy_entries ] || refuse no-space "a copy of $1 needs $need KB, but only $free KB are free next to $unit"
        refuse_failed "copying $1 to $part" "$output"
    }
    [ -z "${2-}" ] || "$2" "$part"
    sync -f -- "$part/" 2>/dev/null || sync
    output=$(rename_path "$part" "$target" 2>&1) || {
        remove_tree "$part"
        refuse_failed "renaming $part" "$output"
    }
    copied=yes
}
