# Writes the marker file next to a data directory, and syncs it before anything else is done. Arguments: DATA WAL
# MARKER.
#
# An external WAL directory gets the same marker. Its time shows whether the member has written to the WAL since.
main() {
    data_dir "$1"
    unit_of_wal "$2"
    [ -z "$unit" ] || write_marker "$unit.quorate-replacing" "$3"
    write_marker "$marker" "$3"
    emit path "$marker"
    finish ok
}

write_marker() { # FILE CONTENT
    output=$({ printf '%s\n' "$2" >"$1.part" && flush "$1.part" && mv -f -- "$1.part" "$1"; } 2>&1) || {
        rm -f -- "$1.part"
        refuse_failed "writing $1" "$output"
    }
    flush "${1%/*}/"
}
