# Removes the drop-in that made a unit join an existing cluster for one start. The member keeps running. Arguments:
# UNIT.
main() {
    drop_in=$(joining_drop_in "$1")
    if [ -e "$drop_in" ]; then
        output=$(rm -f -- "$drop_in" 2>&1) || refuse_failed "removing $drop_in" "$output"
        rmdir -- "${drop_in%/*}" 2>/dev/null
        output=$(systemctl daemon-reload 2>&1) || refuse failed "systemctl daemon-reload: $output"
    fi
    finish ok
}
main "$@" </dev/null
