# Reports the files that are still as an installation has written them. Arguments: LIST.
main() {
    [ -f "$1" ] || finish ok
    from_file "$1" cat | while IFS='|' read -r written _ path; do
        digest "$path"
        [ "$digest" != "$written" ] || emit path "$path"
    done
    finish ok
}
