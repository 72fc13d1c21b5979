# Makes a unit start at boot. Arguments: UNIT.
main() {
    output=$(systemctl enable -- "$1" 2>&1) || refuse failed "enabling $1: $output"
    finish ok
}
main "$@" </dev/null
