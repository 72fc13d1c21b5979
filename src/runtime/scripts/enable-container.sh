# Has Compose create a stopped container again if it has no restart policy, so that it gets the one in its file.
main() {
    if find_container && inspect_container && [ "$container_status" != running ] && never_restarts; then
        output=$(compose 90 up --no-start --force-recreate --no-deps --no-build --pull never "$name" 2>&1) || refuse failed "$output"
    fi
    finish ok
}
