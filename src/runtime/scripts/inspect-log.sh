# Lists the raft snapshots in a `member` directory, and reports whether they or its WAL may have v2 keys. Arguments: MEMBER WAL.
main() {
    set +f
    for file in "$1"/snap/????????????????-????????????????.snap; do
        [ ! -f "$file" ] || emit snap "${file##*/}"
    done
    # Keys are under /1, and users and roles under /2.
    if from_file "$file" grep -aqE '"Path":"/(1|2/users|2/roles)/' 2>/dev/null; then emit v2-keys yes; fi
    # Between a request's method and its path are the path's tag and length. The length may be a line feed.
    request="(PUT|POST|DELETE)$(printf '\032').{1,2}/[12]/"
    for file in "$2"/*.wal; do
        if from_file "$file" tr -s '\000\n' '\n?' | grep -aqE "$request"; then
            emit v2 yes
            break
        fi
    done
    finish ok
}
