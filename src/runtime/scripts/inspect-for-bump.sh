# Reports which data directories have a raft snapshot, and whether one of the first two has keys of kube-apiserver or Patroni.
# Arguments: DATA...
main() {
    # A record begins with a line feed, the length of its key, and the key.
    if has_text '^.(/registry/|compact_rev_key)' "$1" "${2:-}"; then emit kubernetes yes; fi
    if has_text '"conn_url": ?"postgres' "$1" "${2:-}"; then emit patroni yes; fi
    set +f
    for data in "$@"; do
        # Below a mount point, only `member` is moved aside.
        if [ -d "$data/member" ]; then member=$data/member; else member=$data; fi
        for file in "$member"/snap/????????????????-????????????????.snap; do
            [ ! -f "$file" ] || emit raft-snapshot "$data"
            break
        done
    done
    set -f
    finish ok
}

# Both clients write all over the file, so its start is enough.
has_text() { # PATTERN DATA OTHER_DATA
    for data in "$2" ${3:+"$3"}; do
        from_file "$data/member/snap/db" head -c 268435456 2>/dev/null | tr -s '\000' '\n' | grep -aqE "$1" && return 0
    done
    return 1
}
