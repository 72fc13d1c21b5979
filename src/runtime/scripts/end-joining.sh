# Removes the drop-in that made a unit join an existing cluster for one start. The member keeps running. Arguments:
# UNIT.
main() {
    drop_in=$(joining_drop_in "$1")
    if [ -e "$drop_in" ]; then
        said=$(rm -f -- "$drop_in" 2>&1) || refuse_failed "removing $drop_in" "$said"
        rmdir -- "${drop_in%/*}" 2>/dev/null
        said=$(systemctl daemon-reload 2>&1) || refuse failed "systemctl daemon-reload: $said"
    fi
    done_with ok
}
main "$@" </dev/null
