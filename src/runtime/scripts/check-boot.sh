# Reports whether the host asks for a reboot, and what would be missing after one. Arguments: UNIT PATH...
#
# UNIT starts the member or its engine, and may be empty. The PATHs are the member's binary and data.
main() {
    unit=$1
    shift
    read_boot_id
    emit boot "$boot_id"
    report_requirement
    report_activity
    [ "$(id -u)" = 0 ] || emit not-root yes
    if [ ! -d /run/systemd/system ]; then
        emit no-systemd yes
        finish ok
    fi
    [ -z "$unit" ] || [ "$(property "$unit" LoadState)" = not-found ] || starts_at_boot "$unit" || emit disabled "$unit"
    for path in "$@"; do
        # check-scripts: the path is only compared with mount points
        mounts_above "$(readlink -f -- "$path")"
    done | sort -u | while read -r file_system mount; do
        case $file_system in
            tmpfs | ramfs) emit in-memory "$mount" ;;
            # These mount their own file systems.
            zfs | autofs) ;;
            *) is_mounted_at_boot "$mount" || emit not-mounted "$mount" ;;
        esac
    done
    finish ok
}

report_requirement() {
    if [ -e /run/reboot-required ] || [ -e /var/run/reboot-required ] || [ -e /run/reboot-needed ]; then
        emit required yes
    elif command -v zypper >/dev/null 2>&1; then
        emit required no
    elif command -v needs-restarting >/dev/null 2>&1; then
        ask_package_manager needs-restarting -r
    elif [ -e /etc/debian_version ]; then
        emit required no
    elif command -v dnf >/dev/null 2>&1; then
        ask_package_manager dnf needs-restarting -r
    fi
}

# Exit code 1 means either that a reboot is due, or that dnf has failed.
ask_package_manager() {
    output=$(with_timeout 60 "$@" 2>&1)
    case $?:$output in
        0:*) emit required no ;;
        1:*'Reboot is required'*) emit required yes ;;
    esac
}
