# Unpacks a data directory that was built on the controller, next to the member's current one. Arguments: DATA WAL ID
# USER.
#
# data.tar.gz must already be in the working directory. Does not affect a running member.
main() {
    data=$1 wal=$2 id=$3 user=$4
    enter_room "$data" "$id"
    [ -f "$room/data.tar.gz" ] || refuse missing "$room/data.tar.gz does not exist"
    rm -rf -- "$room/data"
    said=$({ mkdir -- "$room/data" && gzip -dc -- "$room/data.tar.gz" | tar -C "$room/data" -xof -; } 2>&1) || {
        rm -rf -- "$room/data"
        refuse_failed "unpacking $room/data.tar.gz" "$said"
    }
    lay "$wal" "$id" "$user"
    done_with ok
}
main "$@" </dev/null
