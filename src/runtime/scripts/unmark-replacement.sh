# Removes the marker file next to a data directory, and any staged copies that were never used. Arguments: DATA WAL.
main() {
    data_dir "$1"
    unit_of_data
    remove_copies
    locate_wal "$2"
    [ -z "$unit" ] || remove_copies
    remove_marker "$marker"
    [ -z "$unit" ] || remove_marker "$unit.quorate-replacing"
    # Remove this file last. A marker without it would mean that the data is not the replacement.
    flush "${marker%/*}/"
    remove_marker "$real/member/quorate-snapshot"
    remove_marker "$real/member/quorate-put-in-place"
    finish ok
}

remove_marker() { # FILE
    must "removing $1" remove_file "$1"
}

remove_copies() {
    set +f
    for copy in "$unit".quorate-in-* "$unit".part.quorate-in-*; do
        [ ! -d "$copy" ] || remove_tree "$copy"
    done
    set -f
}
