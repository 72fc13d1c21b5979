# Finds user data that remains in the v2 store when no API can show it. Arguments: NONCE DATA [WAL [hidden]].
#
# The newest raft snapshot contains the whole store, and the WAL contains later writes and deletes. Prints the number of
# keys, the first few keys, and the paths in the WAL that a listing would hide. With `hidden`, prints only those paths.
main() {
    nonce=$1 data=$2 wal=${3:-$2/member/wal} only=${4:-}
    LC_ALL=C
    export LC_ALL
    newest='' since=0
    # File names are the term and index in fixed-width hexadecimal, so the last one is the newest.
    for file in "$data"/member/snap/????????????????-????????????????.snap; do
        [ ! -f "$file" ] || newest=$file
    done
    if [ -n "$newest" ]; then
        since=${newest##*-}
        since=$((0x${since%.snap}))
    fi
    # Start at the WAL file that contains the first entry after the snapshot. Each file name contains the index of its
    # first entry.
    set --
    for file in "$wal"/????????????????-????????????????.wal; do
        [ -f "$file" ] || continue
        begins=${file##*-}
        [ "$((0x${begins%.wal}))" -gt "$since" ] || set --
        set -- "$@" "$file"
    done
    # Most logs have no v2 request about keys or users, and are then read only once.
    any_matches '(PUT|POST|DELETE).{2,3}/[12]/' "$@" || set --
    print_matches '(PUT|POST).{2,3}/1/([^"/]+/)*_[^"/]+' "$@" | tr '\n\0' '?\n' | awk -v nonce="$nonce" '
        { path = substr($0, index($0, "/1/") + 2) }
        !seen[path]++ { printf "\n%s hidden %s\n", nonce, path; if (++count == 64) exit }'
    if [ "$only" = hidden ]; then
        printf '\n%s left 0\n' "$nonce"
        return
    fi
    kinds='/(1|2/users|2/roles)/'
    # Keys with a TTL may have expired. A cluster that has such keys keeps writing SYNC entries to the WAL.
    methods='PUT|POST|DELETE'
    ! any_matches 'SYNC.$' "$@" || methods=DELETE
    {
        [ -z "$newest" ] ||
            from_file "$newest" grep -aoE "\"Path\":\"${kinds}[^\"]+\",\"CreatedIndex\":[0-9]+,\"ModifiedIndex\":[0-9]+,\"ExpireTime\":\"0001-" 2>/dev/null
        # The method and path are followed by the length of the next field and a quotation mark, which is its tag.
        print_matches "($methods).{2,3}${kinds}[^\"]+" "$@" | tr '\n\0' '?\n'
    } | awk '
        {
            at = match($0, /\/(1|2\/users|2\/roles)\//)
            path = substr($0, at)
            sub(/".*/, "", path)
            if (/^DELETE/) gone[path] = NR; else there[path] = NR
        }
        END {
            # Deleting a directory deletes everything under it.
            for (path in there) {
                above = path
                while (above != "" && !(above in gone && gone[above] > there[path])) sub(/\/[^\/]*$/, "", above)
                if (above == "") left[path] = 1
            }
            for (path in left) {
                above = path
                while (sub(/\/[^\/]*$/, "", above) && above != "") parent[above] = 1
            }
            for (path in left) if (!(path in parent)) print path
        }' | sort | awk -v nonce="$nonce" '
        NR <= 3 { printf "\n%s path %s\n", nonce, $0 }
        END { printf "\n%s left %d\n", nonce, NR }'
}

any_matches() { # PATTERN FILE...
    pattern=$1
    shift
    for file in "$@"; do
        ! from_file "$file" grep -aqzE "$pattern" 2>/dev/null || return 0
    done
    return 1
}

print_matches() { # PATTERN FILE...
    pattern=$1
    shift
    for file in "$@"; do from_file "$file" grep -aozE "$pattern" 2>/dev/null; done
}

main "$@" </dev/null
