# Moves a stopped member of the process runtime aside, with its data and log. Arguments: DIR DATA WAL ID.
main() {
    dir=$1 data=$2 wal=$3 id=$4
    case $data/:$wal in
        "$dir"/*: | "$dir"/*:"$dir"/*) refuse_if_busy "$data" "$wal" ;;
        *) move_data_aside "$data" "$wal" ;;
    esac
    move_aside "$dir"
    finish ok
}
