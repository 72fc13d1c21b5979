# Moves the data of a stopped static pod aside, and then its manifest unless KEEP is yes. Arguments: MANIFEST DATA WAL ID KEEP.
main() {
    open_pod "$1" "$2"
    id=$4
    park_manifest
    move_data_aside "$data" "$3"
    if [ "$5" = yes ]; then make_mount_source "$data"; else move_aside "$parked"; fi
    finish ok
}
