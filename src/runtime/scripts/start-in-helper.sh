# Runs a stopped member on its own data until it serves, and stops it again. Arguments: IMAGE DATA SECONDS LINES ARGUMENT...
# check-scripts: it runs only in a helper pod, with the member's own rights
main() {
    find_open_image "$1" || refuse image "$output"
    refuse_if_busy "$2" ''
    seconds=$3 lines=$4 log=/quorate/start.log
    shift 4
    arch=$(tr '\0' '\n' <"$image_process/environ" | grep '^ETCD_UNSUPPORTED_ARCH=')
    : >"$log"
    timeout -k 10 "$seconds" env -i ${arch:+"$arch"} "$image_process/exe" "$@" >>"$log" 2>&1 &
    pid=$!
    outcome=exited
    while read_process "$pid"; do
        if grep -qE 'serving (insecure )?client' "$log"; then
            outcome=served
            kill "$pid"
            break
        fi
        short_sleep 1
    done
    wait "$pid"
    emit outcome "$outcome"
    newest_lines "$lines" <"$log" | emit_lines log
    finish ok
}
