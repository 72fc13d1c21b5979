# Removes the temporary manifest of a single start, which also stops the member. Arguments: MANIFEST DATA.
main() {
    open_pod "$1" "$2"
    ! is_started_once "$manifest" || park_manifest
    finish ok
}
