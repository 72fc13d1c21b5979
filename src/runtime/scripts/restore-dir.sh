# Creates the working directory for a restore, next to the data directory. Arguments: DATA WAL ID NEED-KB USER [DIGEST].
#
# With DIGEST, staged data counts only if it was made from the snapshot that ends with that.
# Removes leftovers of earlier restores that no marker file refers to. Does not affect a running member.
main() {
    data=$1 wal=$2 id=$3 need=$4 user=$5
    case $user in *[!0-9]*) id -u -- "$user" >/dev/null 2>&1 || refuse missing "the user $user does not exist" ;; esac
    make_wal_parent "$user" "$data" "$wal"
    must "creating ${data%/*}" make_dir "${data%/*}"
    [ -z "${6-}" ] || discard_other_data "$6"
    data_dir "$data"
    locate_wal "$wal"
    [ -z "$unit" ] || clear_leftovers
    ! has_mount "$real/member" || refuse failed "a disk is mounted in $real/member, which therefore cannot be moved aside"
    unit_of_data
    if [ -d "$unit.quorate-in-$id" ]; then
        emit state already
        finish ok
    fi
    clear_leftovers
    free=$(df -Pk -- "${unit%/*}/" | awk 'NR == 2 { print $4 + 0 }')
    [ "${free:-0}" -gt "$need" ] || refuse no-space "the restore needs $need KB next to $unit, but only $free KB are free"
    work_dir=$unit.quorate-restoring-$id
    must "creating $work_dir" make_private_dir "$work_dir"
    emit state made
    emit room "$work_dir"
    finish ok
}

# A patch fits only the database that it was made for. An interrupted swap may also have moved the staged WAL away already.
discard_other_data() { # DIGEST
    locate_data "$data" "$wal" ".quorate-in-$id"
    [ ! -d "$log_dir" ] || [ "$(from_file "$member_dir/quorate-snapshot" cat 2>/dev/null)" != "$1" ] || return 0
    remove_tree "$unit.quorate-in-$id"
    locate_wal "$wal"
    [ -z "$unit" ] || remove_tree "$unit.quorate-in-$id" "$unit.quorate-in-$id.moving"
}

# Removes unfinished restores. While a marker file exists, the staged data belongs to it and is kept.
clear_leftovers() {
    set +f
    for left in "$unit".quorate-restoring-*; do
        [ ! -d "$left" ] || remove_tree "$left"
    done
    if [ ! -e "$marker" ]; then
        for left in "$unit".quorate-in-* "$unit".part.quorate-in-*; do
            [ ! -d "$left" ] || remove_tree "$left"
        done
    fi
    set -f
}
