# Reports what a stopped member's data directory contains. In `lay` mode, also stages an empty replacement next to it.
# Arguments: DATA WAL ID look|lay.
#
# The empty directory gets the owner of the data, so that the member can write to it.
main() {
    data=$1 wal=$2 id=$3 what=$4
    data_dir "$data"
    holds=no aside=no ready=no database=no
    set +f
    for file in "$real"/member/wal/* "$real"/member/snap/* ${wal:+"$wal"/*.wal}; do
        [ ! -e "$file" ] || holds=yes
    done
    set -f
    [ ! -e "$real/member/snap/db" ] || database=yes
    unit_of_data
    look_at_unit
    [ "$what" = look ] || [ "$holds" = no ] || lay
    unit_of_wal "$wal"
    if [ -n "$unit" ]; then
        look_at_unit
        [ "$what" = look ] || [ "$holds" = no ] || lay
    fi
    tell holds "$holds"
    tell database "$database"
    tell aside "$aside"
    tell ready "$ready"
    done_with ok
}

look_at_unit() {
    [ ! -d "$unit.quorate-in-$id" ] || ready=yes
    [ ! -e "$unit.quorate-replaced-$id" ] || aside=yes
}

lay() {
    target=$unit.quorate-in-$id
    part=$unit.part.quorate-in-$id
    [ ! -d "$target" ] || return 0
    [ -f "$note" ] || refuse not-prepared "the marker file $note does not exist, and data is never moved aside without it"
    model=$unit
    [ -d "$model" ] || model=$unit.quorate-replaced-$id
    rm -rf -- "$part"
    said=$({ mkdir -- "$part" && chown --reference="$model" -- "$part" && chmod --reference="$model" -- "$part"; } 2>&1) || {
        rm -rf -- "$part"
        refuse_failed "creating $part" "$said"
    }
    # With SELinux, etcd may need the label of its data. Most hosts have no labels.
    chcon --reference="$model" -- "$part" 2>/dev/null
    said=$(mv -- "$part" "$target" 2>&1) || refuse_failed "renaming $part" "$said"
    flush "${unit%/*}/"
    ready=yes
}
main "$@" </dev/null
