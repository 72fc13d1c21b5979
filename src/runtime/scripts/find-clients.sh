# Reports whether a database has keys of kube-apiserver or Patroni. Arguments: DATA [OTHER-DATA].
main() {
    # A record begins with a line feed, the length of its key, and the key.
    if has_text '^.(/registry/|compact_rev_key)' "$@"; then emit kubernetes yes; fi
    if has_text '"conn_url": ?"postgres' "$@"; then emit patroni yes; fi
    finish ok
}

# Both clients write all over the file, so its start is enough.
has_text() { # PATTERN DATA...
    pattern=$1
    shift
    for data in "$@"; do
        from_file "$data/member/snap/db" head -c 268435456 2>/dev/null | tr -s '\000' '\n' | grep -aqE "$pattern" && return 0
    done
    return 1
}
