# Starts a static pod by moving its manifest into the folder, and waits for its process. Arguments: MANIFEST DATA SECONDS LINES ONCE.
#
# ONCE, if not empty, is a manifest for this start only. The folder then gets a link to a file under /run, which a reboot removes.
main() {
    commit_to_start
    open_pod "$1" "$2"
    seconds=$3 lines=$4 once_text=$5
    [ -f "$definition" ] || refuse missing "$manifest does not exist"
    if find_container_process "$data"; then
        if [ -e "$manifest" ]; then
            emit already yes
            report_started
        fi
        await_exit "$((seconds * 100))" || refuse busy "process $pid is still stopping"
    fi
    require_kubelet
    # After a crash the kubelet waits for up to five minutes, unless the pod is created again.
    park_manifest
    await_pod_removed
    must 'creating /run/quorate' make_dir /run/quorate 700
    since=/run/quorate/${manifest##*/}.started
    stage_file "$since" 600 true
    if [ -n "$once_text" ]; then
        must "writing $once" stage_file "$once" 600 printf %s "$once_text"
        must "creating $manifest" make_symlink "$once" "$manifest"
    else
        unpark_manifest
    fi
    watch_start
    emit died yes
    for file in $(new_logs); do cut -d ' ' -f 4- "$file"; done | newest_lines "$lines" | emit_lines log
    [ -n "$(new_logs)" ] || {
        emit said "the kubelet did not start the pod within $seconds s (journalctl -u kubelet)"
        journalctl -q --no-pager -o cat -u kubelet --since "-${seconds}s" 2>/dev/null | grep -aF "$pod" | tail -n 3 | emit_lines log
    }
    finish ok
}

new_logs() {
    for file in $(pod_logs); do
        # shellcheck disable=SC3013 # every supported shell has -nt
        [ ! "$file" -nt "$since" ] || printf '%s\n' "$file"
    done
}

# Returns only if the member does not run. etcd may exit between two polls, in which case only its new log shows that it was started.
watch_start() {
    now
    deadline=$((now + seconds * 100)) next_log_check=$((now + 200)) misses=0
    while now && [ "$now" -lt "$deadline" ]; do
        if find_container_process "$data"; then
            await_exit 20 || report_started
            return
        fi
        if [ "$now" -ge "$next_log_check" ]; then
            next_log_check=$((now + 100))
            file=$(new_logs | tail -n 1)
            # The log is created empty, before the process.
            if [ -s "$file" ]; then misses=$((misses + 10)); elif [ -n "$file" ]; then misses=$((misses + 1)); fi
            [ "$misses" -lt 20 ] || return
        fi
        short_sleep 1
    done
}

report_started() {
    report_container_process "$pid" no "$manifest"
    finish ok
}
