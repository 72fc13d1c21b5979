# Resolves names and addresses as this host does. Arguments: NONCE name=NAME | address=ADDRESS...
# Prints one line with all results for each argument, or nothing if the host has no getent.
main() {
    nonce=$1
    shift
    command -v getent >/dev/null 2>&1 || exit 0
    for requested in "$@"; do
        # Each job writes one short line, so the lines do not interleave.
        {
            case $requested in
                name=*) found=$(resolve_name ahosts "${requested#*=}") ;;
                *) found=$(resolve_name hosts "${requested#*=}") ;;
            esac
            printf '\n%s %s %s\n' "$nonce" "$requested" "$found"
        } &
    done
    wait
}

resolve_name() { # DATABASE KEY
    if command -v timeout >/dev/null 2>&1; then
        timeout 5 getent "$1" "$2"
    else
        getent "$1" "$2"
    fi 2>/dev/null </dev/null | tr '\n\t' '  '
}

main "$@" </dev/null
