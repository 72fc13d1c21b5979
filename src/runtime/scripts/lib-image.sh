# Copies programs from an image to the store.

pull_or_refuse() { # ENGINE IMAGE
    image_pull "$1" "$2" || refuse image "$2: $output"
}

# Sets $work_dir to a new directory in the store with the programs of the image, and $work to its pinned name. The first
# program must exist.
copy_programs() { # IMAGE STORE PROGRAM...
    must "creating $2" make_dir "$2"
    remove_stale_work_dirs "$2"
    work_dir=$2/.image.$nonce
    remove_tree "$work_dir"
    must "creating a directory in $2" make_private_dir "$work_dir"
    pin_private_dir 6 "$work_dir" || refuse failed "$work_dir was replaced by another account"
    work=$pinned source_image=$1
    shift 2
    image_copy "$source_image" "$work" "$@" || {
        remove_tree "$work_dir"
        refuse image "$output"
    }
    # Some images of etcd 3.5 lack etcdutl. Their etcdctl still has the same restore command.
    if [ ! -f "$work/etcdutl" ] && has_restore_command "$work_dir/etcdctl"; then
        make_hard_link "$work/etcdctl" "$work/etcdutl"
    fi
}

# Those of an interrupted command.
remove_stale_work_dirs() ( # STORE
    set +f
    for stale in "$1"/.image.*; do
        [ -z "$(find "$stale" -prune -mmin +60)" ] || remove_tree "$stale"
    done 2>/dev/null
)

has_restore_command() ( # ETCDCTL
    [ -f "$1" ] && open_unprivileged "$1" || exit
    run_program 20 ETCDCTL_API=3 -- snapshot --help 2>/dev/null | grep -q 'snapshot restore'
)

# Refuses unless a program in $work has the planned digest.
verify_program() { # IMAGE PROGRAM DIGEST
    digest "$work/$2"
    [ "$digest" != "$3" ] || return 0
    remove_tree "$work_dir"
    refuse image "$2 in $1 has sha256 ${digest:-(missing)} on this host, expected $3"
}

# Records which image a binary in the store came from. A swap to that binary selects that image.
record_image() { # BINARY DIGEST IMAGE
    must "writing $1.image" write_file "$1.image" 600 print_line "$2 $3"
}
