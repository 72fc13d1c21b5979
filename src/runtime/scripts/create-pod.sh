# Writes the manifest of a new member outside the folder, so that the kubelet does not start it yet. Arguments: MANIFEST DATA TEXT.
main() {
    open_pod "$1" "$2"
    [ -d "${manifest%/*}" ] || refuse missing "${manifest%/*} does not exist"
    [ ! -e "$manifest" ] || refuse exists "$manifest already exists"
    [ ! -d "$data/member" ] || refuse exists "$data already contains a member's data"
    [ ! -e "$parked" ] || [ "$(from_file "$parked" cat)" = "${3%"$nl"}" ] || same_creation "$(from_file "$parked" cat)" "$3" ||
        refuse exists "$parked already exists"
    must "creating $data" make_dir "$data" 700
    must "writing $parked" write_file "$parked" 600 printf %s "$3"
    finish ok
}
