# Reports which data directories have a raft snapshot, and whether one of the first two has a key of kube-apiserver. Arguments: DATA...
main() {
    if has_kubernetes_key "$1" || { [ $# -ge 2 ] && has_kubernetes_key "$2"; }; then emit kubernetes yes; fi
    set +f
    for data in "$@"; do
        for file in "$data"/member/snap/????????????????-????????????????.snap; do
            [ ! -f "$file" ] || emit raft-snapshot "$data"
            break
        done
    done
    set -f
    finish ok
}

# A record begins with a line feed, the length of its key, and the key. Kubernetes writes all over the file, so its start is enough.
has_kubernetes_key() { # DATA
    from_file "$1/member/snap/db" head -c 268435456 2>/dev/null | tr -s '\000' '\n' |
        LC_ALL=C grep -aqE '^.(/registry/|compact_rev_key)'
}
