# Creates the directory for one release in the store, and reports which programs it already has. Only the owner can
# write to it. Arguments: STORE VERSION [NAME DIGEST]...
main() {
    store=$1 version=$2
    shift 2
    must "creating $store/$version" make_dir "$store/$version"
    for directory in "$store" "$store/$version"; do
        [ -O "$directory" ] || refuse permission "$directory is owned by $(stat -c %U -- "$directory"), not by $(id -un)"
        must "$directory" set_access "$directory" 755
    done
    while [ $# -ge 2 ]; do
        file=$store/$version/$1
        present=no
        print=
        # A saved copy of another account's binary is not root's, and is sent again.
        if [ -f "$file" ] && [ ! -L "$file" ] && [ -O "$file" ]; then
            set_access "$file" 755 2>/dev/null
            fingerprint "$file"
            digest "$file"
            if [ "$digest" = "$2" ]; then
                present=yes print=$fingerprint
            else
                # The file is about to be replaced, so remove its digest file first.
                remove_file "$file.sha256" 2>/dev/null
            fi
        fi
        emit there "$present $print"
        shift 2
    done
    finish ok
}
