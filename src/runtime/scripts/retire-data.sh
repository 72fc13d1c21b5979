# Moves the data of a stopped member aside. Arguments: DATA WAL ID.
main() {
    id=$3
    move_data_aside "$1" "$2"
    finish ok
}
