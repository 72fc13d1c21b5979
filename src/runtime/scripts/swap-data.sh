# Moves a stopped member's data aside and the staged data into its place. Arguments: DATA WAL ID.
#
# It uses only renames, and the names show the progress, so it can be rerun after an interruption at any point:
#
#   UNIT.quorate-in-ID exists                  not done: move UNIT aside, then rename this to UNIT
#   UNIT and UNIT.quorate-replaced-ID exist    done
main() {
    data=$1 wal=$2 id=$3
    data_dir "$data"
    [ -f "$marker" ] || refuse not-prepared "the marker file $marker does not exist, and data is never replaced without it"
    refuse_if_busy "$real" "$wal"
    locate_data "$data" "$wal" ".quorate-in-$id"
    [ ! -e "$member_dir/quorate-draft" ] || refuse not-prepared "the staged data lacks today's leases and users, so plan again"
    replaced=no
    # Replace the WAL first. Until it is in place, the data directory is not either, so the member cannot start.
    locate_wal "$wal"
    [ -z "$unit" ] || check_staged
    unit_of_data
    check_staged
    mark
    locate_wal "$wal"
    if [ -n "$wal_disk" ]; then replace_wal_files; elif [ -n "$unit" ]; then replace; fi
    unit_of_data
    replace
    [ -z "$inner" ] || open_mount_point
    emit aside "$aside"
    emit replaced "$replaced"
    finish ok
}

# A new file system belongs to root, and etcd must be able to write to its data directory.
open_mount_point() {
    owner=$(stat -c %U -- "$unit") || return 0
    { [ "$owner" != root ] && id -u -- "$owner" >/dev/null 2>&1 && is_privileged; } || return 0
    is_writable_by "$owner" "$real" || must "giving $real to $owner" give_to "$owner" "$real"
}

# Checks that a directory is either staged or already replaced. Both must pass before anything is moved.
check_staged() {
    [ ! -d "$unit.quorate-in-$id" ] || return 0
    [ -d "${wal_disk:-$unit}" ] && [ -d "$unit.quorate-replaced-$id" ] && return 0
    refuse not-prepared "$unit.quorate-in-$id does not exist"
}

# Marks the staged data. A host that boots without its disk starts the member on an empty directory, and this file
# distinguishes the two.
mark() {
    member=$unit.quorate-in-$id
    [ -n "$inner" ] || member=$member/member
    [ -d "$member/snap" ] || return 0
    must "writing to $member" stage_file "$member/quorate-put-in-place" 600 true
    flush "$member"
}

# A mount point cannot be renamed, so its files are moved: the old ones while the staged directory has its first name, and the new ones
# after that.
replace_wal_files() {
    if [ -d "$unit.quorate-in-$id" ]; then
        aside=$unit.quorate-replaced-$id number=1
        while [ -e "$aside" ]; do
            number=$((number + 1))
            aside=$unit.quorate-replaced-$id.$number
        done
        output=$({ make_private_dir "$aside" && move_wal_files "$wal_disk" "$aside" &&
            rename_path "$unit.quorate-in-$id" "$unit.quorate-in-$id.moving"; } 2>&1) ||
            refuse_failed "moving the files in $wal_disk aside" "$output"
    fi
    [ -d "$unit.quorate-in-$id.moving" ] || return 0
    output=$({ move_wal_files "$unit.quorate-in-$id.moving" "$wal_disk" && remove_tree "$unit.quorate-in-$id.moving"; } 2>&1) ||
        refuse_failed "moving the WAL to $wal_disk" "$output"
}

move_wal_files() { # FROM TO
    set +f
    for file in "$1"/*.wal; do
        [ ! -f "$file" ] || rename_path "$file" "$2/${file##*/}" || return
    done
    flush "$2/"
}

replace() {
    aside=$unit.quorate-replaced-$id
    [ -d "$unit.quorate-in-$id" ] || return 0
    if [ -e "$unit" ] && [ -e "$aside" ]; then
        # A member has run on data that was installed earlier, so move that aside too.
        number=2
        while [ -e "$aside.$number" ]; do number=$((number + 1)); done
        must "moving $unit aside" rename_path "$unit" "$aside.$number"
    elif [ -e "$unit" ]; then
        must "moving $unit aside" rename_path "$unit" "$aside"
    elif [ ! -e "$aside" ]; then
        # There was no data. An empty directory records that.
        must "creating $aside" make_private_dir "$aside"
    fi
    must "moving $unit.quorate-in-$id to $unit" rename_path "$unit.quorate-in-$id" "$unit"
    flush "${unit%/*}/"
    replaced=yes
}
