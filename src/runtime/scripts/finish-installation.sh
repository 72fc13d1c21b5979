# Removes the list of the files that an installation has written. Arguments: LIST.
main() {
    must "removing $1" remove_file "$1"
    finish ok
}
