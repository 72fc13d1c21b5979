# Keeps a unit or an engine from starting the member at boot.
main() {
    if [ -n "$unit" ]; then
        # A unit that Quadlet generates cannot be disabled. Without the reload, systemd may go on reporting it as enabled.
        case $(systemctl show --no-pager -p LoadState -p UnitFileState -- "$unit" 2>/dev/null) in
            *not-found* | *generated*) ;;
            *) output=$(systemctl disable -- "$unit" 2>&1) || refuse failed "disabling $unit: $output" ;;
        esac
    fi
    if [ "$engine" = docker ]; then remove_restart_policy; fi
    finish ok
}

# Docker fails to update a container that is just exiting or being replaced, as one in a crash loop often is.
remove_restart_policy() {
    for _ in 1 2 3 4 5; do
        if ! find_container || never_restarts; then return; fi
        if output=$(docker update --restart=no -- "$container" 2>&1); then return; fi
        sleep 1
    done
    refuse failed "docker update: $output"
}
