# Syncs data copies and their marker files to disk. Arguments: DIR...
#
# Runs after the member is up again, so that no client waits for it. Syncs only these files, because syncing the whole
# file system could make etcd wait for unrelated writes.
main() {
    for directory in "$@"; do
        [ -d "$directory" ] || refuse missing "$directory does not exist"
        must "syncing $directory" flush_tree "$directory"
        [ ! -f "$directory.json" ] || flush "$directory.json"
        flush "${directory%/*}/"
    done
    finish ok
}
