# Stops a unit and checks that no process still has its data open. Arguments: UNIT SECONDS DATA WAL SPACE-CHECK.
main() {
    unit=$1 seconds=$2 data=$3 wal=$4 space_check=$5
    unit_props "$unit"
    was=$prop_active
    [ "$was" != active ] || check_disk_space "$data" "$wal" "$space_check"
    emit was "$was"
    if [ -n "$prop_dependents" ]; then
        find_dependents "$unit"
        [ -z "$dependents" ] || append_to_file "$(dependents_file "$unit")" printf %s "$dependents"
    fi
    reset_during_stop "$prop_main"
    now
    start_time=$now
    output=$(with_timeout "$seconds" systemctl stop -- "$unit" 2>&1)
    code=$?
    unit_props "$unit"
    now
    emit took "$((now - start_time))"
    report_unit
    # A unit that is stopped between restarts keeps its restart count, so the next start would look like another
    # restart.
    case $prop_active:${prop_restarts:-0} in
        inactive:0 | failed:0) ;;
        inactive:* | failed:*) systemctl reset-failed -- "$unit" >/dev/null 2>&1 ;;
    esac
    case $prop_active in
        active | activating | deactivating | reloading)
            # A start requested by another process replaced the stop job, or ran right after it.
            case $code:$prop_active:$output in
                0:active:* | 0:activating:* | *' canceled.'*) refuse busy "another process started $unit while it was being stopped${output:+ ($output)}" ;;
            esac
            # 124 is the exit code of timeout. The stop continues, but this script no longer waits for it.
            if [ "$code" = 124 ] || [ "$code" = 143 ] || [ "$prop_active" = deactivating ]; then
                report_alive "${prop_main:-0}"
                finish ok
            fi
            refuse failed "systemctl stop $unit: $output"
            ;;
    esac
    # If the data is copied next, the copy script does this check afterward.
    [ "$space_check" != copy ] || finish ok
    ! resolve_links "$data" || data=$resolved_path
    if is_busy "$data" "$wal"; then
        describe_holder
        refuse busy "$unit is $prop_active, but $holder_name still has open files under $data"
    fi
    finish ok
}
