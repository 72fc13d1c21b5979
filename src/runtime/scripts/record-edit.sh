# Records an edit of a member's container, for a rollback. Arguments: SAVED MARKER.
main() {
    must "creating ${1%/*}" make_dir "${1%/*}"
    write_marker "$1.json" "$2"
    finish ok
}
