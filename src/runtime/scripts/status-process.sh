# Reports the current process of a member of the process runtime. Arguments: DIR WANT-DIGEST.
main() {
    must_resolve_dir "$1"
    dir=$resolved_path
    if find_process "$dir"; then report_process "$pid" "$2"; fi
    finish ok
}
