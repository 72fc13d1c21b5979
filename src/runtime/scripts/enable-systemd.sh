# Makes a unit start at boot, unless its start has done that and removed the options to join. Arguments: UNIT.
#
# systemd reports the old state until a reload. That is slow, and follows anyway when those options are removed.
main() {
    if [ -e "$(joining_drop_in "$1")" ]; then
        output=$(systemctl enable --no-reload -- "$1" 2>&1) || refuse failed "enabling $1: $output"
    elif ! systemctl --quiet is-enabled -- "$1"; then
        output=$(systemctl enable -- "$1" 2>&1) || refuse failed "enabling $1: $output"
    fi
    finish ok
}
