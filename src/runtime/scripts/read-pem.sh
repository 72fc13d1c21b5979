# Prints the PEM blocks of one kind in each file, under the keys file0, file1, ..., and its path with links resolved under
# real0, real1, ... Arguments: KIND PATH...
main() {
    kind=$1 index=0
    shift
    for path in "$@"; do
        # check-scripts: it only shows which paths are the same file
        emit "real$index" "$(readlink -f -- "$path" 2>/dev/null)"
        case $path in
            /*) [ ! -f "$path" ] || from_file "$path" head -c 1048576 2>/dev/null |
                sed -n "/-----BEGIN .*$kind-----/,/-----END .*$kind-----/s/^/$nonce file$index /p" ;;
        esac
        index=$((index + 1))
    done
    finish ok
}
