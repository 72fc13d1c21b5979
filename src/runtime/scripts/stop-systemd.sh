# Stops a unit and checks that no process still has its data open. Arguments: UNIT SECONDS DATA WAL SPACE-CHECK.
main() {
    unit=$1 seconds=$2 data=$3 wal=$4 room=$5
    unit_props "$unit"
    was=$prop_active
    [ "$was" != active ] || check_room "$data" "$wal" "$room"
    tell was "$was"
    tell reload "$prop_reload"
    if [ -n "$prop_hangs" ]; then
        find_along "$unit"
        [ -z "$along" ] || printf '%s' "$along" >>"$(along_file "$unit")"
    fi
    now
    began=$now
    said=$(bounded "$seconds" systemctl stop -- "$unit" 2>&1)
    code=$?
    unit_props "$unit"
    now
    tell took "$((now - began))"
    tell_unit
    # A unit that is stopped between restarts keeps its restart count, so the next start would look like another
    # restart.
    case $prop_active:${prop_restarts:-0} in
        inactive:0 | failed:0) ;;
        inactive:* | failed:*) systemctl reset-failed -- "$unit" >/dev/null 2>&1 ;;
    esac
    case $prop_active in
        active | activating | deactivating | reloading)
            # A start requested by another process replaced the stop job, or ran right after it.
            case $code:$prop_active:$said in
                0:active:* | 0:activating:* | *' canceled.'*) refuse busy "another process started $unit while it was being stopped${said:+ ($said)}" ;;
            esac
            # 124 is the exit code of timeout. The stop continues, but this script no longer waits for it.
            if [ "$code" = 124 ] || [ "$code" = 143 ] || [ "$prop_active" = deactivating ]; then
                tell_alive "${prop_main:-0}"
                done_with ok
            fi
            refuse failed "systemctl stop $unit: $said"
            ;;
    esac
    # If the data is copied next, the copy script does this check afterward.
    [ "$room" != copy ] || done_with ok
    data=$(cd -P -- "$data" 2>/dev/null && pwd) || data=$3
    if is_busy "$data" "$wal"; then
        name_holder
        refuse busy "$unit is $prop_active, but $who still has open files under $data"
    fi
    done_with ok
}
main "$@" </dev/null
