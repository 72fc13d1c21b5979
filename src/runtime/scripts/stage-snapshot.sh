# Makes a snapshot the database of a new data directory, next to the member's own. Arguments: DATA WAL ID USER DIGEST.
#
# snapshot.db must already be in the working directory. It ends with DIGEST, which is that of its database. The result is a draft
# without a raft log, which patch-data.sh completes. Does not affect a running member.
main() {
    data=$1 wal=$2 id=$3 user=$4 expected=$5
    find_work_dir "$data" "$id"
    [ -f "$work/snapshot.db" ] || refuse missing "$work_dir/snapshot.db does not exist"
    remove_tree "$work/data"
    must "creating $work_dir/data" make_data_dir
    digest "$work/data/member/snap/db"
    [ "$digest" = "$expected" ] || {
        remove_tree "$work_dir"
        refuse digest "the snapshot in $work_dir does not match its checksum"
    }
    stage "$wal" "$id" "$user"
    finish ok
}

# check-scripts: the working directory is private
make_data_dir() {
    member=$work/data/member
    size=$(stat -c %s -- "$work/snapshot.db") || return
    mkdir -p -- "$member/snap" "$member/wal" && mv -- "$work/snapshot.db" "$member/snap/db" &&
        dd if=/dev/null of="$member/snap/db" bs=1 seek="$((size - 32))" && : >"$member/quorate-draft" &&
        print_line "$expected" >"$member/quorate-snapshot"
}
