# Clears the side of a move that the member does not use. Further arguments: SIDE RUN TEXT DROP-IN...
#
# SIDE is the one in use: `source` or `target`. TEXT is the final record, and the DROP-INs are those of the other side.
main() {
    run=$2 text=$3 used=$to unused=$from
    [ "$1" = target ] || used=$from unused=$to
    shift 3
    lock_move
    has_data "$used" || refuse missing "$used has no data"
    if was_written "$unused" && ! was_written "$used"; then
        refuse busy "the member is set to use $used, but has last run in $unused. Point it there again"
    fi
    [ -z "$unit" ] || remove_drop_ins "$@"
    if [ -f "$placed" ] && has_data "$unused"; then clear_unused; fi
    if [ -w "$to" ] || [ ! -e "$to" ]; then for_each_directory discard_staged; fi
    if ! has_data "$unused"; then
        remove_file "$unused.quorate.json"
        [ "$part" = data ] || remove_empty_dir "$unused" 2>/dev/null
    fi
    write_record "$text"
    remove_file "$placed.part"
    finish ok
}

clear_unused() {
    refuse_if_in_use "$unused"
    if [ ! -w "$unused" ]; then
        # A failing disk turns read-only, which is a reason to move.
        emit aside "$unused"
    elif [ "$unused" = "$to" ] && ! was_written "$to"; then
        for_each_directory discard_staged
        for_each_directory unplace
    else
        for_each_directory move_aside
    fi
}

discard_staged() { must "removing the copy in $to" remove_tree "$to$1.part.quorate-move"; }

unplace() { [ ! -d "$to$1" ] || must "renaming $to$1" rename_path "$to$1" "$to$1.part.quorate-move"; }

# The old directory itself stays, because it may be a mount point, a home or a volume, or have certificates.
move_aside() { # SUFFIX
    old=$unused$1 home=${unused%/member/wal}
    [ -d "$old" ] || return 0
    if has_mount "$home" || [ "${used#"$old"/}" != "$used" ]; then
        choose_aside "$home/member"
    else
        choose_aside "$home"
    fi
    if is_mount_point "$old" || [ "${aside#"$old"/}" != "$aside" ]; then
        choose_aside "$old/member"
        must "creating $aside" make_private_dir "$aside"
        must "moving $old aside" move_contents_aside
        ! has_data "$unused" || [ "$1" = "/$inner_wal" ] || refuse failed "moving $old aside: $output"
    elif [ "$old" != "$home" ] && make_private_dir "$aside" 2>/dev/null; then
        must "moving $old aside" rename_path "$old" "$aside/${old##*/}"
    else
        # This also works on a full disk.
        choose_aside "$old"
        must "moving $old aside" rename_path "$old" "$aside"
    fi
    flush "${old%/*}/"
    emit aside "$aside"
}

# The caller checks what is left.
move_contents_aside() {
    set +f
    for entry in "$old"/*.wal "$old/wal" "$old/snap"; do
        [ ! -e "$entry" ] || [ "$entry" = "$used" ] || rename_path "$entry" "$aside/${entry##*/}"
    done
    return 0
}

choose_aside() { # PATH
    aside=$1.quorate-moved-$run number=1
    while [ -e "$aside" ]; do
        number=$((number + 1))
        aside=$1.quorate-moved-$run.$number
    done
}

remove_drop_ins() { # NAME...
    directory=/etc/systemd/system/$unit.d
    for name in "$@"; do must "removing $directory/$name" remove_file "$directory/$name"; done
    remove_empty_dir "$directory" 2>/dev/null
    [ "$(systemctl show -p NeedDaemonReload -- "$unit")" = NeedDaemonReload=no ] || reload_systemd
}
