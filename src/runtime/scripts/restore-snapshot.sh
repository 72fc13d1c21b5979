# Restores a snapshot next to a data directory, using the release's own tool. Arguments: DATA WAL ID USER TOOL NAME
# INITIAL-CLUSTER TOKEN PEER-URLS ARCH BUMP.
#
# snapshot.db must already be in the working directory. Does not affect a running member.
main() {
    data=$1 wal=$2 id=$3 user=$4 tool=$5 name=$6 initial=$7 token=$8 peers=$9
    shift 9
    arch=$1 bump=$2
    find_work_dir "$data" "$id"
    [ -f "$work/snapshot.db" ] || refuse missing "$work_dir/snapshot.db does not exist"
    [ -x "$tool" ] || refuse missing "$tool does not exist"
    remove_tree "$work/data" "$work/lent"
    output=$(restore 2>&1) || {
        remove_tree "$work/data" "$work/lent"
        refuse_failed "${tool##*/} snapshot restore" "$output"
    }
    [ -f "$work/data/member/snap/db" ] || refuse failed "${tool##*/} did not create $work_dir/data/member/snap/db: $output"
    # Otherwise it would be written to disk along with the data.
    remove_tree "$work/snapshot.db" "$work/lent"
    stage "$wal" "$id" "$user"
    finish ok
}

restore() {
    open_staged_tool "$tool" || return
    if [ -z "$program_account" ]; then
        run_tool "$work"
        return
    fi
    make_private_dir "$work/lent" && make_hard_link "$work/snapshot.db" "$work/lent/snapshot.db" && lend_dir "$work/lent" || return
    run_tool "$lent_dir" && reclaim_dir "$work/lent" && rename_path "$work/lent/data" "$work/data"
}

run_tool() { # DIR
    set -- snapshot restore "$1/snapshot.db" --data-dir "$1/data" --name "$name" --initial-cluster "$initial" \
        --initial-cluster-token "$token" --initial-advertise-peer-urls "$peers"
    [ -z "$bump" ] || set -- "$@" --bump-revision "$bump" --mark-compacted
    run_program '' ETCDCTL_API=3 ${arch:+"ETCD_UNSUPPORTED_ARCH=$arch"} -- "$@"
}
