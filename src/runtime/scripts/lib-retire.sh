# Helpers for the scripts that retire a stopped member. They need $id, and only ever rename.

# Moves a file or directory to PATH.quorate-replaced-ID, if it exists, and sets $aside to that path.
move_aside() { # PATH
    [ -e "$1" ] || return 0
    aside=$1.quorate-replaced-$id number=1
    while [ -e "$aside" ]; do
        number=$((number + 1))
        aside=$1.quorate-replaced-$id.$number
    done
    must "moving $1 aside" rename_path "$1" "$aside"
    flush "${1%/*}/"
    emit aside "$aside"
}

# Moves the contents of a directory aside, and leaves an empty directory with the same owner and mode.
empty_directory() { # PATH
    [ -d "$1" ] && [ -n "$(ls -A -- "$1")" ] && [ "$(ls -A -- "$1")" != fixtures ] || return 0
    move_aside "$1"
    must "creating $1" make_dir "$1" "$aside"
    # The certificates of auto-tls are all that a run knows the member by.
    [ ! -d "$aside/fixtures" ] || must "copying $aside/fixtures" copy_path "$aside/fixtures" "$1/fixtures"
}

# The WAL goes first, so that an interrupted retirement still shows a member with data, and is repeated.
move_data_aside() { # DATA WAL
    real=$1
    [ ! -e "$1" ] || data_dir "$1"
    refuse_if_busy "$real" "$2"
    if [ -e "$2" ]; then
        unit_of_wal "$2"
        [ -z "$unit" ] || empty_directory "$unit"
    fi
    unit_of_data
    if [ -n "$inner" ]; then move_aside "$unit"; else empty_directory "$unit"; fi
}

# podman, `docker run --mount` and a hostPath of type Directory refuse a missing directory. If this fails, the next start says why.
make_mount_source() { # DATA
    resolve_links "$1" && make_dir "$resolved_path" 700
} 2>/dev/null
