# Reports the package that installs a file: PATH. Changes nothing.
main() {
    find_package "$1"
    tell package "$package"
    tell path "$package_path"
    tell manager "$manager"
    tell protected "$protected"
    done_with ok
}
main "$@" </dev/null
