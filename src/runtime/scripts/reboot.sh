# Reboots the host, unless it has already rebooted or is busy. Arguments: BOOT-ID CONTROLLER-BOOT-ID.
main() {
    read_boot_id
    [ "$boot_id" != "$2" ] || refuse failed "quorate itself runs on this host"
    [ "$boot_id" = "$1" ] || finish ok
    activity=$(report_activity)
    if [ -n "$activity" ]; then
        printf '%s\n' "$activity"
        finish ok
    fi
    if ! output=$(systemctl reboot 2>&1); then
        # The shutdown may end systemctl before it gets its answer.
        case $(systemctl is-system-running 2>/dev/null) in
            running | degraded) refuse failed "systemctl reboot: $output" ;;
        esac
    fi
    finish ok
}
