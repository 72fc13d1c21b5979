# Creates the directory for one release in the store, and reports which programs it already has. Only the owner can
# write to it. Arguments: STORE VERSION [NAME DIGEST]...
main() {
    store=$1 version=$2
    shift 2
    output=$(umask 022 && mkdir -p -- "$store/$version" 2>&1) || refuse_failed "creating $store/$version" "$output"
    output=$(chmod 0755 -- "$store" "$store/$version" 2>&1) || refuse_failed "$store" "$output"
    for directory in "$store" "$store/$version"; do
        [ -O "$directory" ] || refuse permission "$directory is owned by $(stat -c %U -- "$directory"), not by $(id -un)"
    done
    while [ $# -ge 2 ]; do
        file=$store/$version/$1
        present=no
        print=
        if [ -f "$file" ] && [ ! -L "$file" ]; then
            chmod 0755 -- "$file" 2>/dev/null
            fingerprint "$file"
            digest "$file"
            if [ "$digest" = "$2" ]; then
                present=yes print=$fingerprint
            else
                # The file is about to be replaced, so remove its digest file first.
                rm -f -- "$file.sha256" 2>/dev/null
            fi
        fi
        emit there "$present $print"
        shift 2
    done
    finish ok
}
