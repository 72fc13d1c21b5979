# Replaces the database of a member that does not run on it. Arguments: DATA RUN STAGED-ID [APPLIED].
#
# With STAGED-ID, that is the database in the staged copy. The first call, without APPLIED, creates a private directory for the
# controller to send `db` to. The second installs that file, whose last raft entry is APPLIED.
main() {
    run=$2 staged_id=$3 applied=${4-}
    data_dir "$1"
    unit_of_data
    work_dir=$unit.quorate-restoring-$run
    member=$real/member
    if [ -n "$staged_id" ]; then
        member=$unit.quorate-in-$staged_id
        # An earlier run has put the copy in place, after it had replaced its database.
        [ -d "$member" ] || finish ok
        [ -n "$inner" ] || member=$member/member
    fi
    [ -f "$member/snap/db" ] || refuse missing "$member/snap/db does not exist"
    if [ -n "$applied" ]; then
        trap 'remove_tree "$work_dir"' EXIT
        install_database
    else
        remove_tree "$work_dir"
        must "creating $work_dir" make_private_dir "$work_dir"
        emit directory "$work_dir"
    fi
    finish ok
}

install_database() {
    refuse_if_busy "${member%/member}" ''
    check_raft_snapshots
    pin_private_dir 6 "$work_dir" || refuse failed "$work_dir was replaced by another account"
    must "setting the owner of the database" set_access "$pinned/db" "$member/snap/db"
    must "replacing $member/snap/db" place_file "$pinned/db" "$member/snap/db"
    flush "$member/snap/"
}

# etcd exits if its database lacks entries that it no longer replays. Without any snapshot, a new member would get the log instead of
# the database.
check_raft_snapshots() {
    set +f
    for file in "$member"/snap/????????????????-????????????????.snap; do
        [ -f "$file" ] || refuse missing "$member has no raft snapshot"
        index=${file##*-}
        index=${index%.snap}
        case $index in *[!0-9a-f]*) continue ;; esac
        [ "$((0x$index))" -le "$applied" ] || refuse changed "the database is older than the raft snapshot $file"
    done
    set -f
}
