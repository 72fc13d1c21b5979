# Reports the process of a static pod. Arguments: MANIFEST DATA WANT-DIGEST.
main() {
    if find_container_process "$2"; then report_container_process "$pid" "$3" "$1"; fi
    finish ok
}
