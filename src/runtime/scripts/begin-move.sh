# Records a move, and prepares its target while the member runs. Further arguments: TEXT MOUNT-POINT CARRIED.
#
# CARRIED has one name on each line: the other entries of the data directory that the member needs.
main() {
    text=$1 carried=$3
    lock_move
    require_mount "$2"
    has_data "$from" || refuse missing "$from has no data"
    ! has_data "$to" || refuse exists "$to has etcd's data"
    remove_file "$placed"
    write_record "$text"
    if [ "$part" = data ]; then prepare_data_dir; else prepare_wal_dir; fi
    keep_label "$to" || emit unrecorded-label yes
    finish ok
}

prepare_data_dir() {
    must "creating ${to%/*}" make_dir "${to%/*}/"
    must "creating $to" make_like "$from" "$to"
    IFS=$nl
    for name in $carried; do
        [ ! -e "$from/$name" ] || must "copying $from/$name" copy_path "$from/$name" "$to/$name"
    done
    unset IFS
    case $inner_wal in */*) must "creating $to/$inner_wal" make_like "$from" "$to/${inner_wal%/*}" ;; esac
    [ ! -f "$from.quorate.json" ] || copy_file "$from.quorate.json" "$to.quorate.json" 2>/dev/null
}

# A member that is replaced creates its WAL beside the directory and renames it, so a new parent is the member's too.
prepare_wal_dir() {
    parent=${to%/*}
    if [ ! -d "$parent/" ]; then
        must "creating $parent" make_dir "$parent"
        must "creating $parent" make_like "$from" "$parent"
    fi
    must "creating $to" make_like "$from" "$to"
}
