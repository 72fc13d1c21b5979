# Reports the package that owns a file, and changes nothing. Arguments: PATH.
main() {
    find_package "$1"
    emit package "$package"
    emit path "$package_path"
    emit manager "$manager"
    emit protected "$protected"
    finish ok
}
