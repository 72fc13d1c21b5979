# Replaces the database of a member that does not run on it. Arguments: DATA RUN SUFFIX prepare|install.
#
# With SUFFIX, that is the database of the staged data, which is a draft from then on. `prepare` creates a private directory for the
# controller to send `db` to.
main() {
    locate_data "$1" '' "$3"
    work_dir=$unit.quorate-restoring-$2
    db=$member_dir/snap/db
    [ -f "$db" ] || refuse missing "$db does not exist"
    if [ "$4" = prepare ]; then
        remove_tree "$work_dir"
        must "creating $work_dir" make_private_dir "$work_dir"
        emit directory "$work_dir"
        finish ok
    fi
    trap 'remove_tree "$work_dir"' EXIT
    refuse_if_busy "${member_dir%/member}" ''
    [ -z "$3" ] || must "writing to $member_dir" stage_file "$member_dir/quorate-draft" 600 true
    pin_private_dir 6 "$work_dir" || refuse failed "$work_dir was replaced by another account"
    must "setting the owner of the database" set_access "$pinned/db" "$db"
    must "replacing $db" place_file "$pinned/db" "$db"
    flush "$member_dir/snap/"
    finish ok
}
