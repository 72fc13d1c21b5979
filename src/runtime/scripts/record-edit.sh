# Records an edit of a member's container, for a rollback. Arguments: SAVED MARKER.
main() {
    output=$(umask 022 && mkdir -p -- "${1%/*}" 2>&1) || refuse_failed "creating ${1%/*}" "$output"
    write_marker "$1.json" "$2"
    finish ok
}
