# Removes the temporary manifest of a single start, which also stops the member. Arguments: MANIFEST DATA.
main() {
    open_pod "$1" "$2"
    if is_started_once "$manifest"; then
        park_manifest
        # Until the kubelet has stopped it, the member would seem to be of use. The next stop waits for one that takes longer.
        ! find_container_process "$data" || await_exit 2000 || true
    fi
    finish ok
}
