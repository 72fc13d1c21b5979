# Copies a stopped member's data to a sibling directory. Arguments: DATA WAL SUFFIX MARKER.
#
# The copy gets its final name only when it is complete. MARKER is a short JSON text that is stored next to the copy,
# never in it.
main() {
    data=$1 wal=$2 suffix=$3 marker=$4
    real=$(cd -P -- "$data" 2>/dev/null && pwd) || refuse missing "$data does not exist"
    [ -d "$real/member" ] || refuse missing "$data has no member subdirectory, so etcd has never run there"
    real_wal=
    if [ -n "$wal" ]; then
        real_wal=$(cd -P -- "$wal" 2>/dev/null && pwd) || refuse missing "$wal does not exist"
        case $real_wal/ in
            "$real"/*) real_wal= ;;
        esac
    fi
    now
    start_time=$now
    # cp preserves links, so their targets would be missing from the copy.
    links=$(find "$real" ${real_wal:+"$real_wal"} -type l 2>/dev/null)
    [ -z "$links" ] || refuse link-inside "$links"
    copied=no
    size=0
    copy "$real" "$suffix"
    [ -z "$real_wal" ] || copy "$real_wal" "$suffix"
    # Check after copying, to also catch a process that opened the data meanwhile. A copy of data in use is
    # inconsistent.
    if is_busy "$real" "$real_wal"; then
        describe_holder
        rm -rf -- "$real.quorate-$suffix" "$real.quorate-$suffix.json"
        [ -z "$real_wal" ] || rm -rf -- "$real_wal.quorate-$suffix"
        refuse busy "$holder_name has open files under $real"
    fi
    write_marker
    now
    emit took "$((now - start_time))"
    emit copied "$copied"
    emit path "$real.quorate-$suffix"
    [ -z "$real_wal" ] || emit wal-path "$real_wal.quorate-$suffix"
    emit size "$size"
    finish ok
}

# Lists the name, size and time of every file, to check whether a copy still matches the original. busybox cp preserves
# only whole seconds, so there the listings never match and the data is copied again.
listing() {
    (cd -- "$1" && find . -type f -exec stat -c '%n %s %y' -- {} + 2>/dev/null | sort)
}

copy() { # DIR SUFFIX
    target=$1.quorate-$2
    part=$1.part.quorate-$2
    [ ! -e "$part" ] || rm -rf -- "$part"
    need=$(du -sk -- "$1")
    need=${need%%[!0-9]*}
    size=$((size + need))
    if [ -d "$target" ]; then
        [ "$(listing "$1")" != "$(listing "$target")" ] || return 0
        # This run made the copy at an earlier stop, and the member has run since.
        output=$({ mv -- "$target" "$part" && rm -rf -- "$part"; } 2>&1) || refuse_failed "removing the outdated $target" "$output"
    fi
    [ ! -e "$target" ] || refuse exists "$target"
    output=$(cp_updating "$1" "$part" 2>&1) || {
        rm -rf -- "$part"
        read_free_space "${1%/*}/"
        [ "$need" -lt "$free" ] || refuse no-space "a copy of $1 needs $need KB, but only $free KB are free next to it"
        refuse_failed "copying $1 to $part" "$output"
    }
    output=$(mv -- "$part" "$target" 2>&1) || {
        rm -rf -- "$part"
        refuse_failed "renaming $part" "$output"
    }
    copied=yes
}

# Uses what `copy-ahead` has copied, if anything.
cp_updating() { # FROM TO
    ahead=$2-ahead
    if [ -d "$ahead" ]; then
        update "$1" "$2" 2>/dev/null || rm -rf -- "$2"
        rm -rf -- "$ahead"
        [ ! -d "$2" ] || return 0
    fi
    read_free_space "${1%/*}/"
    cp_here "$1" "$2"
}

# Takes the WAL files that etcd had already closed as they are, and the database after patching it.
update() ( # FROM TO
    cp -a --attributes-only -- "$1" "$2" && cd -- "$1" || exit
    find . -type f ! -path ./member/snap/db ! -name '*.wal' -exec cp -a --sparse=always --parents -t "$2" -- {} + || exit
    newest=
    for file in $(find . -type f -name '*.wal' | sort -r); do
        early=$ahead/${file##*/}
        if [ -n "$newest" ] && [ "$(stat -c '%s %y' -- "$file")" = "$(stat -c '%s %y' -- "$early")" ]; then
            mv -f -- "$early" "$2/$file" || exit
        else
            cp --sparse=always -- "$file" "$2/$file" || exit
        fi
        newest=$file
    done
    if [ -f member/snap/db ]; then
        patch_file member/snap/db "$ahead/db" && mv -f -- "$ahead/db" "$2/member/snap/db" || exit
    fi
    cp -a --attributes-only -- "$1/." "$2"
)

# Copies with reflinks if the file system supports them. Otherwise the copy is sparse, because etcd's 64 MB WAL files
# are mostly unwritten. A reflink copy may still fit when a full copy does not. Falls back for a cp that lacks these
# options.
cp_here() { # FROM TO
    [ "$need" -lt "$free" ] || {
        cp -a --reflink=always -- "$1" "$2"
        return
    }
    cp_past_cache "$1" "$2" 2>/dev/null && return 0
    rm -rf -- "$2"
    cp -a --reflink=auto --sparse=always -- "$1" "$2" 2>/dev/null || {
        rm -rf -- "$2"
        cp -a -- "$1" "$2"
    }
}

# Makes a sparse copy, but reads the newest WAL file with direct I/O. Filling the page cache with preallocated zeros
# would take longer than everything else that happens while the member is down. Fails on file systems that may support
# reflinks, and if cp or dd lacks the options.
cp_past_cache() { # FROM TO
    case $file_system in
        ext* | overlay*) ;;
        *) return 1 ;;
    esac
    newest=
    set +f
    for file in "$1"/*.wal "$1"/member/wal/*.wal; do
        [ ! -f "$file" ] || newest=${file#"$1/"}
    done
    set -f
    [ -n "$newest" ] || return 1
    # Copy the names and attributes first, then the contents.
    cp -a --attributes-only -- "$1" "$2" || return 1
    (cd -- "$1" && find . -type f ! -path "./$newest" -exec cp -a --sparse=always --parents -t "$2" -- {} +) || return 1
    dd if="$1/$newest" of="$2/$newest" iflag=direct conv=sparse bs=1M status=none && touch -r "$1/$newest" -- "$2/$newest"
}

write_marker() {
    file=$real.quorate-$suffix.json
    count_files "$real.quorate-$suffix" ${real_wal:+"$real_wal.quorate-$suffix"}
    marker="${marker%\}},\"files\":$files}"
    [ "$copied" = yes ] || [ ! -f "$file" ] || return 0
    output=$({ printf '%s\n' "$marker" >"$file.part" && mv -f -- "$file.part" "$file"; } 2>&1) || {
        rm -f -- "$file.part"
        refuse_failed "writing $file" "$output"
    }
}
