# Unpacks a data directory that was built on the controller, next to the member's current one. Arguments: DATA WAL ID
# USER.
#
# data.tar.gz must already be in the working directory. Does not affect a running member.
main() {
    data=$1 wal=$2 id=$3 user=$4
    find_work_dir "$data" "$id"
    [ -f "$work_dir/data.tar.gz" ] || refuse missing "$work_dir/data.tar.gz does not exist"
    rm -rf -- "$work_dir/data"
    output=$({ mkdir -- "$work_dir/data" && gzip -dc -- "$work_dir/data.tar.gz" | tar -C "$work_dir/data" -xof -; } 2>&1) || {
        rm -rf -- "$work_dir/data"
        refuse_failed "unpacking $work_dir/data.tar.gz" "$output"
    }
    stage "$wal" "$id" "$user"
    finish ok
}
