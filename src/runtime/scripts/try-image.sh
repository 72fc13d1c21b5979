# Makes a trial start of the etcd in an image, outside a container and so without rights. Arguments: DATA WAL COPY SECONDS LINES
# ENGINE IMAGE STORE ARCH ARGUMENT...
main() {
    [ "$3" = no ] || require_own_network
    pull_or_refuse "$6" "$7"
    trap '' HUP INT PIPE TERM
    copy_programs "$7" "$8" etcd
    trap 'remove_tree "$work_dir"' EXIT
    data=$1 wal=$2 copies=$3 seconds=$4 lines=$5 arch=$9
    shift 9
    open_unprivileged "$work_dir/etcd" || refuse failed "cannot open $work_dir/etcd"
    try_program "$data" "$wal" "$copies" "$seconds" "$lines" '' '' "$arch" "$program" "$@"
    finish ok
}
