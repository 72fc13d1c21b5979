# Restores the tool that `install-tool` has replaced. Argument: PATH.
main() {
    name_previous "$1"
    # Members may share a directory.
    [ -e "$previous" ] || finish ok
    # An interrupted replacement leaves two names of one file, which mv rejects.
    [ "$(stat -c %i -- "$previous")" != "$(stat -c %i -- "$1" 2>/dev/null)" ] || finish ok
    must "renaming $previous to $1" rename_path "$previous" "$1"
    finish ok
}
