# Checks the disk just before a stop. Arguments: those of check_disk_space.
main() {
    check_disk_space "$@"
    finish ok
}
