# Removes the files of a retired copy. Arguments: LIST UNIT DATA WAL BINARY IDENTITY RUN changed|unchanged.
#
# Its data stays where it was moved. That of the copy before it is deleted, so that a nightly drill does not fill the disk,
# but only if it was unchanged. Otherwise it may have writes that no backup has.
main() {
    uninstall all "$1" "$2" "$3" "$4"
    # Each restore has moved the empty directories of its installation aside.
    set +f
    for aside in "$3".quorate-replaced-* "${4:-$3}".quorate-replaced-*; do remove_empty_dir "$aside" 2>/dev/null; done
    set -f
    note=$1.destroyed
    earlier=$(from_file "$note" head -n 1 2>/dev/null)
    case $earlier in *' unchanged') earlier=${earlier% *} ;; *) earlier= ;; esac
    earlier_run=${earlier#* }
    # It becomes part of a path.
    case $earlier_run in */*) earlier= ;; esac
    if [ -n "$earlier" ] && [ "${earlier%% *}" != "$6" ]; then
        # The directory of a process has its binary and its data.
        for retired in "$3" "$3/member" "$4" "$5" "${5%/*}" "${2:+/etc/systemd/system/$2}"; do
            delete_aside "$retired"
        done
    fi
    [ ! -d "${note%/*}/" ] || write_marker "$note" "$6 $7 $8"
    must "removing $1" remove_file "$1"
    finish ok
}

delete_aside() { # PATH
    [ -n "$1" ] && resolve_links "$1" || return 0
    aside=$resolved_path.quorate-replaced-$earlier_run
    must "removing $aside" remove_tree "$aside"
}
