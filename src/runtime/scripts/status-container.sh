# Reports the member's process. Further argument: WANT-DIGEST.
main() {
    if find_container_process "$data"; then report_container_process "$pid" "$1" "$image_file"; fi
    finish ok
}
