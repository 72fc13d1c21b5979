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
    # Between a request's method and its path are the path's tag and length. The tag tells it from text in a v3 value.
    gap="$(printf '\032').{1,2}"
    # Most logs have no v2 request about keys or users, and are then read only once.
    any_matches "(PUT|POST|DELETE)$gap/[12]/" "$@" || set --
    print_matches "(PUT|POST)$gap"'/1/([^"/]+/)*_[^"/]+' "$@" | tr '\n\0' '?\n' | awk -v nonce="$nonce" '
        { path = substr($0, index($0, "/1/") + 2) }
        !seen[path]++ { printf "\n%s hidden %s\n", nonce, path; if (++count == 64) exit }'
    if [ "$only" = hidden ]; then
        printf '\n%s left 0\n' "$nonce"
        return
    fi
    kinds='/(1|2/users|2/roles)/'
    # Keys with a TTL may have expired. A cluster that has such keys keeps writing SYNC entries to the WAL.
    # What the WAL has written is then not counted, and only reported as uncertain.
    may_expire=0
    ! any_matches 'SYNC.$' "$@" || may_expire=1
    {
        [ -z "$newest" ] ||
            from_file "$newest" grep -aoE "\"Path\":\"${kinds}[^\"]+\",\"CreatedIndex\":[0-9]+,\"ModifiedIndex\":[0-9]+,\"ExpireTime\":\"0001-" 2>/dev/null
        # The method and path are followed by the length of the next field and a quotation mark, which is its tag.
        print_matches "(PUT|POST|DELETE)$gap${kinds}[^\"]+" "$@" | tr '\n\0' '?\n'
    } | awk -v may_expire="$may_expire" '
        # Deleting a directory deletes everything under it.
        function is_deleted(path, written) {
            while (path != "" && !(path in gone && gone[path] > written)) sub(/\/[^\/]*$/, "", path)
            return path != ""
        }
        {
            at = match($0, /\/(1|2\/users|2\/roles)\//)
            path = substr($0, at)
            sub(/".*/, "", path)
            if (/^DELETE/) gone[path] = NR
            else if (may_expire && /^(PUT|POST)/) uncertain[path] = NR
            else there[path] = NR
        }
        END {
            for (path in uncertain) if (!is_deleted(path, uncertain[path])) { print "?"; break }
            for (path in there) if (!is_deleted(path, there[path])) left[path] = 1
            for (path in left) {
                above = path
                while (sub(/\/[^\/]*$/, "", above) && above != "") parent[above] = 1
            }
            for (path in left) if (!(path in parent)) print path
        }' | sort | awk -v nonce="$nonce" '
        $0 == "?" { printf "\n%s uncertain yes\n", nonce; next }
        ++keys <= 3 { printf "\n%s path %s\n", nonce, $0 }
        END { printf "\n%s left %d\n", nonce, keys }'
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
