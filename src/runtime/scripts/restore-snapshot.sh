# Restores a snapshot next to a data directory, using the release's own tool. Arguments: DATA WAL ID USER TOOL NAME
# INITIAL-CLUSTER TOKEN PEER-URLS ARCH BUMP.
#
# snapshot.db must already be in the working directory. Does not affect a running member.
main() {
    data=$1 wal=$2 id=$3 user=$4 tool=$5 name=$6 initial=$7 token=$8 peers=$9
    shift 9
    arch=$1 bump=$2
    enter_room "$data" "$id"
    [ -f "$room/snapshot.db" ] || refuse missing "$room/snapshot.db does not exist"
    [ -x "$tool" ] || refuse missing "$tool does not exist"
    rm -rf -- "$room/data"
    cd / || refuse failed 'cannot enter /'
    set -- "$tool" snapshot restore "$room/snapshot.db" --data-dir "$room/data" --name "$name" --initial-cluster "$initial" \
        --initial-cluster-token "$token" --initial-advertise-peer-urls "$peers"
    [ -z "$bump" ] || set -- "$@" --bump-revision "$bump" --mark-compacted
    # env would treat a path that contains "=" as a variable assignment.
    # shellcheck disable=SC2016 # the inner shell expands these
    case $tool in *=*) set -- sh -c 'exec "$0" "$@"' "$@" ;; esac
    [ -z "$arch" ] || set -- "ETCD_UNSUPPORTED_ARCH=$arch" "$@"
    said=$(env -i "PATH=$PATH" ETCDCTL_API=3 "$@" 2>&1) || {
        rm -rf -- "$room/data"
        refuse_failed "${tool##*/} snapshot restore" "$said"
    }
    [ -f "$room/data/member/snap/db" ] || refuse failed "${tool##*/} did not create $room/data/member/snap/db: $said"
    lay "$wal" "$id" "$user"
    done_with ok
}
main "$@" </dev/null
