# Removes a member of the process runtime that quorate created, including its data. Arguments: DIR.
#
# The member must be stopped. Only known files are removed, and any others are reported.
main() {
    [ -e "$1" ] || finish ok
    [ -d "$1" ] || refuse failed "$1 is not a directory"
    [ ! -L "$1" ] || refuse failed "$1 is a symbolic link"
    must_resolve "$1"
    dir=$resolved_path
    [ -f "$dir/args" ] || refuse failed "$dir has no args file, so quorate did not create it"
    if find_process "$dir"; then
        refuse busy "process $pid is running $dir/etcd"
    fi
    if is_busy "$dir/data" ''; then
        describe_holder
        refuse busy "$holder_name has open files under $dir/data"
    fi
    set +f
    # Remove args last, so that an interrupted removal can be retried.
    must "removing the contents of $dir" remove_tree "$dir/data" "$dir"/data.quorate-* "$dir"/data.part.quorate-* "$dir/log" \
        "$dir/pid" "$dir"/pid.part* "$dir/exit" "$dir/exit.part" "$dir/etcd" "$dir/.etcd.quorate-new" "$dir/.etcd.quorate-part" "$dir/env"
    set -f
    left=$(enter_dir "$dir" && find . ! -name . ! -path ./args -prune | head -n 5)
    [ -z "$left" ] || refuse exists "$dir still contains: $left"
    must "removing $dir/args" remove_file "$dir/args"
    must "removing $dir" remove_empty_dir "$dir"
    emit removed "$dir"
    finish ok
}
