# Moves the data of a stopped container aside. Arguments: DATA WAL ID.
main() {
    id=$3
    move_data_aside "$1" "$2"
    make_mount_source "$1"
    finish ok
}
