# Removes the note beside a data directory, and copies that were laid ready and never used: DATA WAL.
main() {
    data_dir "$1"
    unit_of_data
    remove_copies
    unit_of_wal "$2"
    [ -z "$unit" ] || remove_copies
    remove_note "$note"
    [ -z "$unit" ] || remove_note "$unit.quorate-replacing"
    # Not before: without it, the note would say that this is other data.
    flush "${note%/*}/"
    remove_note "$real/member/quorate-put-in-place"
    done_with ok
}

remove_note() { # FILE
    said=$(rm -f -- "$1" "$1.part" 2>&1) || refuse_failed "removing $1" "$said"
}

remove_copies() {
    set +f
    for copy in "$unit".quorate-in-* "$unit".part.quorate-in-*; do
        [ ! -d "$copy" ] || rm -rf -- "$copy"
    done
    set -f
}
main "$@" </dev/null
