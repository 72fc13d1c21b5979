# Reports a member's newest raft snapshot. Arguments: DATA.
main() {
    [ -d "$1/member/snap" ] || refuse failed "$1/member/snap does not exist"
    newest=''
    set +f
    # File names are the term and index in fixed-width hexadecimal, so the last one is the newest.
    for file in "$1"/member/snap/????????????????-????????????????.snap; do
        [ ! -f "$file" ] || newest=$file
    done
    set -f
    if [ -n "$newest" ]; then
        # The snapshot contains the whole v2 store as JSON. User keys are under /1, and users and roles are under /2.
        found=$(from_file "$newest" grep -aoE '"Path":"/(1|2/users|2/roles)/[^"]+' 2>/dev/null | head -n 1)
        case $found in
            '') ;;
            */2/users/*) emit v2-keys "user ${found#*/2/users/}" ;;
            */2/roles/*) emit v2-keys "role ${found#*/2/roles/}" ;;
            *) emit v2-keys "${found#*/1}" ;;
        esac
        emit snap "${newest##*/}"
    fi
    finish ok
}
