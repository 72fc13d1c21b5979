# Reports what a stopped member's data directory contains. In `lay` mode, also stages an empty replacement next to it.
# Arguments: DATA WAL ID look|lay.
#
# The empty directory gets the owner of the data, so that the member can write to it.
main() {
    data=$1 wal=$2 id=$3 action=$4
    data_dir "$data"
    has_data=no aside=no ready=no database=no
    set +f
    for file in "$real"/member/wal/* "$real"/member/snap/* ${wal:+"$wal"/*.wal}; do
        [ ! -e "$file" ] || has_data=yes
    done
    set -f
    [ ! -e "$real/member/snap/db" ] || database=yes
    unit_of_data
    inspect_directory
    [ "$action" = look ] || [ "$has_data" = no ] || stage
    unit_of_wal "$wal"
    if [ -n "$unit" ]; then
        inspect_directory
        [ "$action" = look ] || [ "$has_data" = no ] || stage
    fi
    emit holds "$has_data"
    emit database "$database"
    emit aside "$aside"
    emit ready "$ready"
    finish ok
}

inspect_directory() {
    [ ! -d "$unit.quorate-in-$id" ] || ready=yes
    [ ! -e "$unit.quorate-replaced-$id" ] || aside=yes
}

stage() {
    target=$unit.quorate-in-$id
    part=$unit.part.quorate-in-$id
    [ ! -d "$target" ] || return 0
    [ -f "$marker" ] || refuse not-prepared "the marker file $marker does not exist, and data is never moved aside without it"
    model=$unit
    [ -d "$model" ] || model=$unit.quorate-replaced-$id
    remove_tree "$part"
    must "creating $part" make_dir "$part" "$model"
    must "renaming $part" rename_path "$part" "$target"
    flush "${unit%/*}/"
    ready=yes
}
