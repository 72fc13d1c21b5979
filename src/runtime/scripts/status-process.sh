# Reports the current process of a member of the process runtime. Arguments: DIR WANT-DIGEST.
main() {
    dir=$(cd -P -- "$1" 2>/dev/null && pwd) || refuse missing "$1 does not exist"
    if find_process "$dir"; then
        emit active active
        report_process "$pid" "$2"
    else
        emit active inactive
        report_last_exit "$dir"
    fi
    finish ok
}
