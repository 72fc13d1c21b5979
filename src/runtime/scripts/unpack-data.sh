# Unpacks a data directory that was built on the controller, next to the member's current one. Arguments: DATA WAL ID
# USER.
#
# data.tar.gz must already be in the working directory. Does not affect a running member.
main() {
    data=$1 wal=$2 id=$3 user=$4
    find_work_dir "$data" "$id"
    [ -f "$work/data.tar.gz" ] || refuse missing "$work_dir/data.tar.gz does not exist"
    remove_tree "$work/data"
    # check-scripts: the working directory is private
    output=$({ make_private_dir "$work/data" && gzip -dc -- "$work/data.tar.gz" | tar -C "$work/data" -xof -; } 2>&1) || {
        remove_tree "$work/data"
        refuse_failed "unpacking $work_dir/data.tar.gz" "$output"
    }
    stage "$wal" "$id" "$user"
    finish ok
}
