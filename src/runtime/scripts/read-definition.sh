# Reports a file that names a member's image, and the images that the store has records of. Arguments: PATH STORE. Either may be empty.
main() {
    if [ -n "$1" ]; then
        locate_definition "$1"
        [ -f "$definition" ] || refuse missing "$1 does not exist"
        [ -r "$definition" ] || refuse permission "$definition cannot be read"
        emit path "$definition"
        from_file "$definition" head -c 262144 | base64 | emit_lines text
    fi
    [ -n "$2" ] || finish ok
    set +f
    for file in "$2"/*/etcd*.image; do
        ! line=$(from_file "$file" head -n 1 2>/dev/null) || emit image "$line ${file%.image}"
    done
    finish ok
}
