# What the v2 store still holds of users' own, where no API shows it: NONCE DATA [WAL [hidden]]. The newest raft snapshot has the whole store;
# what was written and deleted since stands in the log. Says how many keys there are, and the first of them; and the paths
# in that log that no listing would show. With `hidden`, it reports only those paths.
main() {
    nonce=$1 data=$2 wal=${3:-$2/member/wal} only=${4:-}
    LC_ALL=C
    export LC_ALL
    newest='' since=0
    # Names are term and index in hexadecimal of one length: the newest is the last one.
    for file in "$data"/member/snap/????????????????-????????????????.snap; do
        [ ! -f "$file" ] || newest=$file
    done
    if [ -n "$newest" ]; then
        since=${newest##*-}
        since=$((0x${since%.snap}))
    fi
    # From the file on that has the first entry after it. The name of a file tells with which entry it begins.
    set --
    for file in "$wal"/????????????????-????????????????.wal; do
        [ -f "$file" ] || continue
        begins=${file##*-}
        [ "$((0x${begins%.wal}))" -gt "$since" ] || set --
        set -- "$@" "$file"
    done
    [ $# -eq 0 ] || grep -ahozE '(PUT|POST).{2,3}/1/([^"/]+/)*_[^"/]+' "$@" 2>/dev/null | tr '\n\0' '?\n' | awk -v nonce="$nonce" '
        { path = substr($0, index($0, "/1/") + 2) }
        !seen[path]++ { printf "\n%s hidden %s\n", nonce, path; if (++count == 64) exit }'
    if [ "$only" = hidden ]; then
        printf '\n%s left 0\n' "$nonce"
        return
    fi
    kinds='/(1|2/users|2/roles)/'
    # Keys that expire may be gone: who has some writes SYNC into the log again and again.
    methods='PUT|POST|DELETE'
    [ $# -eq 0 ] || ! grep -aqzE 'SYNC.$' "$@" 2>/dev/null || methods=DELETE
    {
        [ -z "$newest" ] ||
            grep -aoE "\"Path\":\"${kinds}[^\"]+\",\"CreatedIndex\":[0-9]+,\"ModifiedIndex\":[0-9]+,\"ExpireTime\":\"0001-" "$newest" 2>/dev/null
        # After the method and the path come the length of the next field, and a quotation mark, which is its tag.
        [ $# -eq 0 ] || grep -ahozE "($methods).{2,3}${kinds}[^\"]+" "$@" 2>/dev/null | tr '\n\0' '?\n'
    } | awk '
        {
            at = match($0, /\/(1|2\/users|2\/roles)\//)
            path = substr($0, at)
            sub(/".*/, "", path)
            if (/^DELETE/) gone[path] = NR; else there[path] = NR
        }
        END {
            # What is below a deleted directory went with it.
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

main "$@" </dev/null
