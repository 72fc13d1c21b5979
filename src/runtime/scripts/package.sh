# Reports the package that owns a file, and changes nothing. Arguments: PATH.
main() {
    find_package "$1"
    tell package "$package"
    tell path "$package_path"
    tell manager "$manager"
    tell protected "$protected"
    done_with ok
}
main "$@" </dev/null
