# Copies programs from an image to the store.

pull_or_refuse() { # ENGINE IMAGE
    image_pull "$1" "$2" || refuse image "$2: $output"
}

make_store_dir() { # DIR
    output=$(umask 022 && mkdir -p -- "$1" 2>&1) || refuse_failed "creating $1" "$output"
}

# Sets $work to a new directory in the store with the programs of the image. The first program must exist.
copy_programs() { # IMAGE STORE PROGRAM...
    make_store_dir "$2"
    # Those of an interrupted command.
    find "$2" -maxdepth 1 -name '.image.*' -mmin +60 -exec rm -rf -- {} + 2>/dev/null
    work=$(mktemp -d "$2/.image.XXXXXX" 2>&1) || refuse_failed "creating a directory in $2" "$work"
    source_image=$1
    shift 2
    image_copy "$source_image" "$work" "$@" || {
        rm -rf -- "$work"
        refuse image "$output"
    }
    # Some images of etcd 3.5 lack etcdutl. Their etcdctl still has the same restore command.
    if [ ! -f "$work/etcdutl" ] && ETCDCTL_API=3 "$work/etcdctl" snapshot --help 2>/dev/null | grep -q 'snapshot restore'; then
        ln -- "$work/etcdctl" "$work/etcdutl"
    fi
}

# Refuses unless a program in $work has the planned digest.
verify_program() { # IMAGE PROGRAM DIGEST
    digest "$work/$2"
    [ "$digest" != "$3" ] || return 0
    rm -rf -- "$work"
    refuse image "$2 in $1 has sha256 ${digest:-(missing)} on this host, expected $3"
}

# Records which image a binary in the store came from. A swap to that binary selects that image.
record_image() { # BINARY DIGEST IMAGE
    output=$({ printf '%s %s\n' "$2" "$3" >"$1.image.$$" && flush "$1.image.$$" && mv -f -- "$1.image.$$" "$1.image"; } 2>&1) ||
        refuse_failed "writing $1.image" "$output"
}
