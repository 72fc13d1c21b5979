# Disables a stopped unit and moves its data aside. Arguments: UNIT DATA WAL ID RELOAD [FILE...].
#
# The FILEs are moved aside too, in order. The unit is disabled first, so that a reboot never starts it without data. It is
# then stopped again, because a reboot since the last stop may have left it waiting to be restarted.
main() {
    service=$1 data=$2 wal=$3 id=$4 reload=$5
    shift 5
    output=$(systemctl disable --no-reload -- "$service" 2>&1) || refuse failed "disabling $service: $output"
    output=$(with_timeout 20 systemctl stop -- "$service" 2>&1) || refuse failed "stopping $service: $output"
    systemctl reset-failed -- "$service" >/dev/null 2>&1
    remove_file "$(joining_drop_in "$service")"
    move_data_aside "$data" "$wal"
    [ $# = 0 ] || move_commands_aside
    for file in "$@"; do move_aside "$file"; done
    [ "$reload" = no ] || output=$(remove_joining_drop_in "$service" 2>&1) || refuse failed "systemctl daemon-reload: $output"
    finish ok
}

# A drop-in with a command would override the unit of the next member on this host. Others, such as limits, stay.
move_commands_aside() {
    set +f
    for file in "/etc/systemd/system/$service".d/*.conf; do
        ! grep -qs '^[[:space:]]*ExecStart[[:space:]]*=' -- "$file" || move_aside "$file"
    done
    set -f
}
