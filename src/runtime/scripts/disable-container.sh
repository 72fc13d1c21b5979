# Keeps a unit or an engine from starting the member at boot.
main() {
    if [ -n "$unit" ]; then
        # A unit that Quadlet generates cannot be disabled.
        case $(systemctl show --no-pager -p LoadState -p UnitFileState -- "$unit" 2>/dev/null) in
            *not-found* | *generated*) ;;
            *) output=$(systemctl disable --no-reload -- "$unit" 2>&1) || refuse failed "disabling $unit: $output" ;;
        esac
    fi
    if [ "$engine" = docker ] && find_container && ! never_restarts; then
        output=$(docker update --restart=no -- "$container" 2>&1) || refuse failed "docker update: $output"
    fi
    finish ok
}
