# Creates a member of the process runtime. Arguments: DIR DATA SOURCE ARGS ENV, where ARGS and ENV have one word per
# line.
#
# Existing files are never changed, unless an earlier attempt at the same creation left them and there is no data.
main() {
    dir=$1 data=$2 source=$3 args=$4 env=$5
    digest "$source"
    wanted=$digest
    [ -n "$wanted" ] || refuse missing "$source does not exist"
    refuse_existing
    for directory in "$dir" "$data"; do
        must "creating $directory" make_dir "$directory" 700
        must "setting the mode of $directory" set_access "$directory" 700
    done
    # Write the arguments first, because they identify which member owns the directory.
    must "writing $dir/env" write_file "$dir/env" 600 print_line "$env"
    must "writing $dir/args" write_file "$dir/args" 600 print_line "$args"
    # The directory may be inside the checkout of the spec, and gets the member's keys.
    must "writing $dir/.gitignore" write_file "$dir/.gitignore" 600 print_line '*'
    must "copying $source to $dir/etcd" install_program "$source" "$dir/etcd"
    finish ok
}

refuse_existing() {
    if [ -e "$data" ]; then
        [ -d "$data" ] || refuse exists "$data is not a directory"
        # Every new ext4 file system has lost+found, which etcd ignores.
        contents=$(find "$data/." ! -name . -prune ! -name lost+found 2>/dev/null | sed 's|.*/||' | head -n 3)
        [ -z "$contents" ] || refuse exists "$data is not empty: $contents"
    fi
    [ -e "$dir" ] || return 0
    [ -d "$dir" ] || refuse exists "$dir is not a directory"
    must_resolve "$dir"
    if find_process "$resolved_path"; then
        refuse exists "process $pid is running $dir/etcd"
    fi
    ours=no
    [ ! -f "$dir/args" ] || ! same_creation "$(from_file "$dir/args" cat)" "$args" || ours=yes
    set +f
    for entry in "$dir"/* "$dir"/.[!.]*; do
        [ -e "$entry" ] || continue
        name=${entry##*/}
        case $ours:$name in
            yes:args | yes:env | yes:etcd | yes:log | yes:pid | yes:exit) continue ;;
        esac
        case $name in
            args | env)
                text=$args
                [ "$name" = args ] || text=$env
                [ "$(from_file "$dir/$name" cat)" = "$text" ] || refuse exists "$dir/$name belongs to another member"
                ;;
            etcd)
                digest "$dir/etcd"
                [ "$digest" = "$wanted" ] || refuse exists "$dir/etcd is a different build from $source"
                ;;
            .etcd.quorate-part | args.part* | env.part* | pki | *.quorate.json | .gitignore | .gitignore.part*) ;;
            *)
                [ "$dir/$name" = "$data" ] || refuse exists "$dir/$name"
                ;;
        esac
    done
    set -f
}
