# Restores a snapshot next to a data directory, using the release's own tool. Arguments: DATA WAL ID USER TOOL NAME
# INITIAL-CLUSTER TOKEN PEER-URLS ARCH BUMP.
#
# snapshot.db must already be in the working directory. Does not affect a running member.
main() {
    data=$1 wal=$2 id=$3 user=$4 tool=$5 name=$6 initial=$7 token=$8 peers=$9
    shift 9
    arch=$1 bump=$2
    find_work_dir "$data" "$id"
    [ -f "$work_dir/snapshot.db" ] || refuse missing "$work_dir/snapshot.db does not exist"
    [ -x "$tool" ] || refuse missing "$tool does not exist"
    rm -rf -- "$work_dir/data"
    cd / || refuse failed 'cannot enter /'
    set -- "$tool" snapshot restore "$work_dir/snapshot.db" --data-dir "$work_dir/data" --name "$name" --initial-cluster "$initial" \
        --initial-cluster-token "$token" --initial-advertise-peer-urls "$peers"
    [ -z "$bump" ] || set -- "$@" --bump-revision "$bump" --mark-compacted
    # env would treat a path that contains "=" as a variable assignment.
    # shellcheck disable=SC2016 # the inner shell expands these
    case $tool in *=*) set -- sh -c 'exec "$0" "$@"' "$@" ;; esac
    [ -z "$arch" ] || set -- "ETCD_UNSUPPORTED_ARCH=$arch" "$@"
    output=$(env -i "PATH=$PATH" ETCDCTL_API=3 "$@" 2>&1) || {
        rm -rf -- "$work_dir/data"
        refuse_failed "${tool##*/} snapshot restore" "$output"
    }
    [ -f "$work_dir/data/member/snap/db" ] || refuse failed "${tool##*/} did not create $work_dir/data/member/snap/db: $output"
    # Otherwise it would be written to disk along with the data.
    rm -f -- "$work_dir/snapshot.db"
    stage "$wal" "$id" "$user"
    finish ok
}
