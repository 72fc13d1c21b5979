# Starts the container, and waits until etcd runs in it or it has failed. Further arguments: SECONDS LINES.
main() {
    commit_to_start
    [ -z "$unit" ] || enable_if_first_start "$unit"
    seconds=$1 lines=$2 since=$(date +%s.%N | sed 's/\.[^0-9].*//; s/\.$//; s/\(\.......\).*/\1/')
    now
    start_time=$now
    if [ -n "$compose_file" ] && find_container; then save_log; fi
    case $unit:$compose_file in
        :) start_by_engine ;;
        :*) start_by_compose ;;
        *) start_by_unit ;;
    esac
    until find_container_process "$data"; do
        now
        if [ "$code" != 0 ] || [ "$((now - start_time))" -ge "$((seconds * 100))" ] || ! is_starting; then report_death; fi
        short_sleep 1
    done
    if [ -n "$unit" ]; then
        report_unit
        start_dependents "$unit"
    fi
    report_container_process "$pid" no "$image_file"
    finish ok
}

# check-scripts: only root can write to /run
save_log() {
    make_dir "${saved_log%/*}" 700 || return 0
    find "${saved_log%/*}" -maxdepth 1 -name "${saved_log##*/}.*" -mmin +1440 -exec rm -f -- {} +
    # The member is down, and podman may read a long log from its beginning.
    timeout 5 "$engine" logs --timestamps --tail 2000 -- "$container" 2>&1 | cut -b 1-600 >"$saved_log.$container"
} 2>/dev/null

start_by_unit() {
    leave_restart_loop "$unit"
    # Earlier failures count toward the unit's start limit.
    systemctl reset-failed -- "$unit" >/dev/null 2>&1
    output=$(with_timeout "$seconds" systemctl "$start_verb" -- "$unit" 2>&1)
    code=$?
    unit_props "$unit"
}

start_by_engine() {
    output=$("$engine" start -- "$name" 2>&1 >/dev/null)
    code=$?
}

# Compose creates a new container if the image or an option has changed, but not if it has lost its restart policy. The host already has the image.
start_by_compose() {
    [ -n "$name" ] || refuse missing "the member's service in $compose_file is unknown"
    code=0 output='' recreate=''
    if find_container && never_restarts; then recreate=--force-recreate; fi
    find_container_process "$data" || output=$(compose "$seconds" up --detach $recreate --no-deps --no-build --pull never "$name" 2>&1) || code=$?
    [ "$code" != 0 ] || output=
}

is_starting() {
    if [ -z "$unit" ]; then
        find_container && inspect_container && [ "$container_status" = running ]
        return
    fi
    unit_props "$unit"
    case $prop_active:$prop_sub:${prop_restarts:-0} in
        # The unit's command has left the container to the engine.
        active:exited:0) ! find_container || { inspect_container && [ "$container_status" = running ]; } ;;
        active:*:0 | activating:start*:0) ;;
        *) return 1 ;;
    esac
}

report_death() {
    emit died 0
    printf '%s\n' "$output" | tail -n 3 | emit_lines said
    [ -z "$unit" ] || report_unit
    if [ -n "$unit" ] && [ -z "$compose_file" ] && [ "$prop_sub" != exited ]; then
        sync_journal
        journalctl -q --no-pager -o cat -u "${prop_id:-$unit}" --since "@$since" 2>/dev/null
    elif find_container && inspect_container; then
        report_container_exit >&3
        "$engine" logs --since "$since" -- "$container" 2>&1
    fi | newest_lines "$lines" | emit_lines log
    finish ok
} 3>&1
