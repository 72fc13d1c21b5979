# Gives a file or a directory an octal mode. Arguments: PATH MODE.
main() {
    case $2 in [0-7][0-7][0-7]) ;; *) refuse failed "$2 is not a mode" ;; esac
    must_resolve "$1"
    must "setting the mode of $1" set_access "$resolved_path" "$2"
    finish ok
}
