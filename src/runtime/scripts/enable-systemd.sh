# Makes a unit start at boot. Arguments: UNIT.
#
# A reload is slow, and follows anyway when the join options are removed.
main() {
    output=$(systemctl enable --no-reload -- "$1" 2>&1) || refuse failed "enabling $1: $output"
    finish ok
}
main "$@" </dev/null
