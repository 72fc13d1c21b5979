# Writes the marker file that says whose member a data directory is. Arguments: DATA SUFFIX [MARKER [new]]. Without a marker,
# it removes the file. With `new`, the member need not exist yet.
main() {
    if [ "$#" -gt 3 ]; then
        must "creating ${1%/*}" make_dir "${1%/*}"
    fi
    # A member of the process runtime takes its whole directory along when it is retired.
    [ -d "${1%/*}/" ] || finish ok
    data_dir "$1"
    if [ "$#" -gt 2 ]; then
        write_marker "$real$2" "$3"
    else
        must "removing $real$2" remove_file "$real$2"
    fi
    finish ok
}
