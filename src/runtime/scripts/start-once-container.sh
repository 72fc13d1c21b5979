# Starts etcd in a container of its own, which nothing starts a second time. Further arguments: SECONDS LINES RUN-ARGUMENT...
main() {
    seconds=$1 lines=$2
    shift 2
    output=$("$engine" run --detach --restart=no --label "$once_label" --security-opt label=disable \
        --user "$(stat -L -c %u:%g -- "$data/member")" --entrypoint etcd "$@" 2>&1) || refuse failed "$engine run: $output"
    container=$(printf '%s\n' "$output" | grep -xE '[0-9a-f]{64}')
    now
    start_time=$now
    until find_container_process "$data"; do
        now
        if [ "$((now - start_time))" -ge "$((seconds * 100))" ] || ! inspect_container || [ "$container_status" != running ]; then
            emit died 0
            report_container_exit
            "$engine" logs -- "$container" 2>&1 | newest_lines "$lines" | emit_lines log
            finish ok
        fi
        short_sleep 1
    done
    report_container_process "$pid" no "$image_file"
    finish ok
}
