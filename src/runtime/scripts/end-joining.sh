# Removes the drop-in that made a unit join an existing cluster for one start. The member keeps running. Arguments:
# UNIT.
main() {
    if has_joining_drop_in "$1"; then
        output=$(remove_joining_drop_in "$1" 2>&1) || refuse_failed "removing the options to join from $1" "$output"
    fi
    finish ok
}
