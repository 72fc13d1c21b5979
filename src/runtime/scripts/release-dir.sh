# Creates the directory for one release in the store, and reports which programs it already has. Only the owner can
# write to it. Arguments: STORE VERSION [NAME DIGEST]...
main() {
    store=$1 version=$2
    shift 2
    said=$(umask 022 && mkdir -p -- "$store/$version" 2>&1) || refuse_failed "creating $store/$version" "$said"
    said=$(chmod 0755 -- "$store" "$store/$version" 2>&1) || refuse_failed "$store" "$said"
    for folder in "$store" "$store/$version"; do
        [ -O "$folder" ] || refuse permission "$folder is owned by $(stat -c %U -- "$folder"), not by $(id -un)"
    done
    while [ $# -ge 2 ]; do
        file=$store/$version/$1
        there=no
        print=
        if [ -f "$file" ] && [ ! -L "$file" ]; then
            chmod 0755 -- "$file" 2>/dev/null
            fingerprint "$file"
            digest "$file"
            if [ "$digest" = "$2" ]; then
                there=yes print=$fingerprint
            else
                # The file is about to be replaced, so remove its digest file first.
                rm -f -- "$file.sha256" 2>/dev/null
            fi
        fi
        tell there "$there $print"
        shift 2
    done
    done_with ok
}
main "$@" </dev/null
