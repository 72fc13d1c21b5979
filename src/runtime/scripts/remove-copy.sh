# Removes the files of a retired copy. Arguments: LIST UNIT DATA WAL BINARY RUN changed|unchanged.
#
# Its data is deleted too if it is unchanged, because it is then only a plain copy of a backup. Otherwise it may have writes that no
# backup has, and stays where RUN has moved it.
main() {
    uninstall all "$1" "$2" "$3" "$4"
    # Each restore has moved the empty directories of its installation aside.
    set +f
    for aside in "$3".quorate-replaced-* "${4:-$3}".quorate-replaced-*; do remove_empty_dir "$aside" 2>/dev/null; done
    set -f
    if [ "$7" = unchanged ]; then
        # The directory of a process has its binary and its data.
        for retired in "$3" "$3/member" "$4" "$5" "${5%/*}" "${2:+/etc/systemd/system/$2}"; do
            delete_aside "$retired" "$6"
        done
    fi
    must "removing $1" remove_file "$1"
    finish ok
}

delete_aside() { # PATH RUN
    [ -n "$1" ] && resolve_links "$1" || return 0
    aside=$resolved_path.quorate-replaced-$2
    must "removing $aside" remove_tree "$aside"
}
