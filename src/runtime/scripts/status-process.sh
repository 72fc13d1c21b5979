# Reports the current process of a member of the process runtime. Arguments: DIR WANT-DIGEST.
main() {
    dir=$(cd -P -- "$1" 2>/dev/null && pwd) || refuse missing "$1 does not exist"
    if find_process "$dir"; then
        tell active active
        tell_process "$pid" "$2"
    else
        tell active inactive
        tell_last_exit "$dir"
    fi
    done_with ok
}
main "$@" </dev/null
