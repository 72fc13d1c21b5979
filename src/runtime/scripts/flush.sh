# Syncs data copies and their marker files to disk. Arguments: DIR...
#
# Runs after the member is up again, so that no client waits for it. Syncs only these files, because syncing the whole
# file system could make etcd wait for unrelated writes.
main() {
    for directory in "$@"; do
        [ -d "$directory" ] || refuse missing "$directory does not exist"
        find "$directory" \( -type f -o -type d \) -exec sync -- {} + 2>/dev/null || sync
        [ ! -f "$directory.json" ] || flush "$directory.json"
        flush "${directory%/*}/"
    done
    finish ok
}
