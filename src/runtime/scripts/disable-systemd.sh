# Keeps a unit from starting at boot. Arguments: UNIT.
main() {
    case $(systemctl show --no-pager -p LoadState -- "$1" 2>/dev/null) in *not-found) finish ok ;; esac
    # Without the reload, systemd may go on reporting the unit as enabled.
    output=$(systemctl disable -- "$1" 2>&1) || refuse failed "disabling $1: $output"
    finish ok
}
