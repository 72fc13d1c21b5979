# Reports the member's process, or how it exited. Further argument: WANT-DIGEST.
main() {
    if [ -n "$unit" ]; then
        unit_props "$unit"
        report_unit
    fi
    if find_container_process "$data"; then
        report_container_process "$pid" "$1" "$image_file"
    elif [ -z "$unit" ] && find_container && inspect_container; then
        report_container_exit
    fi
    finish ok
}
