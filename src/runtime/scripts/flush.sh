# Syncs data copies and their marker files to disk. Arguments: DIR...
#
# Runs after the member is up again, so that no client waits for it. Syncs only these files, because syncing the whole
# file system could make etcd wait for unrelated writes.
main() {
    for folder in "$@"; do
        [ -d "$folder" ] || refuse missing "$folder does not exist"
        find "$folder" -exec sync -- {} + 2>/dev/null || sync
        [ ! -f "$folder.json" ] || flush "$folder.json"
        flush "${folder%/*}/"
    done
    done_with ok
}
main "$@" </dev/null
